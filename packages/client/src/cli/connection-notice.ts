import { complain } from '@dle/cli-kit/internal';
import { type DleError, isDleError } from '@dle/common';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import type { Client } from '../client.js';

/** When to check for the first time whether a node answers, in milliseconds. */
const FIRST_CHECK_MS = 300;

/**
 * Time from the first check to the second, in milliseconds. The first check reports only a refused
 * connection, because a node may be slow or an election may be in progress.
 */
const SECOND_CHECK_MS = 1_000;

/** Timeout for the answer to the first two checks, in milliseconds. */
const ANSWER_MS = 300;

/**
 * Interval and timeout of the further checks, in milliseconds. A command without a timeout may lose
 * its connection at any time.
 */
const LATER_CHECK_MS = 2_000;

/**
 * Tells the user if no node answers or the cluster has no leader, while a command keeps trying. The
 * command tries for `timeoutMs`, and `howLong` says so in words. Returns a function that stops the
 * checks.
 */
export function reportSilence(
  client: Client,
  endpoints: readonly string[],
  timeoutMs: number,
  howLong: string,
): () => void {
  let isOver = false;
  let isSilent = false;
  const atMost = (ms: number) => Math.min(ms, timeoutMs / 4);
  const check = async (checks: number) => {
    const answerMs = checks < 2 ? atMost(ANSWER_MS) : LATER_CHECK_MS;
    const reason = await whySilent(client, endpoints, answerMs, checks);
    if (isOver) return;
    if (reason !== undefined && !isSilent) complain('dle', `${reason}; trying ${howLong}`);
    if (reason === undefined && isSilent) complain('dle', 'the cluster answers again');
    isSilent = reason !== undefined;
    if (checks === 0 && !isSilent) schedule(1, atMost(SECOND_CHECK_MS));
    else if (timeoutMs === NO_TIMEOUT_MS) schedule(2, LATER_CHECK_MS);
  };
  let timer: NodeJS.Timeout;
  const schedule = (checks: number, delayMs: number) => {
    timer = setTimeout(check, delayMs, checks);
  };
  schedule(0, atMost(FIRST_CHECK_MS));
  return () => {
    isOver = true;
    clearTimeout(timer);
  };
}

/**
 * Returns why the cluster is silent, if it is. `checks` is the number of earlier checks. The first
 * ones have short timeouts, so they report only what is certain.
 */
async function whySilent(
  client: Client,
  endpoints: readonly string[],
  timeoutMs: number,
  checks: number,
): Promise<string | undefined> {
  try {
    const { leader } = await client.status(undefined, { timeoutMs });
    return leader !== undefined || checks === 0 ? undefined : 'the cluster has no leader';
  } catch (thrown) {
    const isRefused = isUnanswered(thrown) && thrown.cause !== undefined;
    const isLate = checks === 1 ? isUnanswered(thrown) : isDleError(thrown, 'DLE_TIMEOUT');
    const isSilent = checks === 0 ? isRefused : isLate;
    return isSilent ? `no node answers at ${endpoints.join(', ')}` : undefined;
  }
}

/** Whether a call has failed because no node answered. */
export function isUnanswered(thrown: unknown): thrown is DleError {
  return isDleError(thrown, 'DLE_TIMEOUT') && thrown.details?.answered === false;
}

import { failureLine } from '@dle/cli-kit/internal';
import { DleError, type DleErrorCode, isDleError } from '@dle/common';
import { isAddress } from '@dle/net/internal';
import { startOrName } from '../survey/default-endpoints.js';
import { isUnanswered } from './connection-notice.js';

type Advice = Partial<Record<DleErrorCode, string>>;

/** What to do about an error, if its message does not say it. */
const ADVICE: Advice = {
  DLE_TIMEOUT: 'check the cluster with "dle status", or set a longer --timeout',
  DLE_UNAVAILABLE: 'check the cluster with "dle status", then try again',
  DLE_TRANSFER_FAILED: 'check the cluster with "dle status", then try again',
  DLE_UNAUTHENTICATED: 'give a token with --token-file or DLE_TOKEN',
  DLE_OVERLOADED: 'try again later, or with fewer requests at once',
  DLE_CURSOR_LOST: 'try again',
  DLE_HISTORY_GONE: 'add --initial to start with the existing keys',
  DLE_BAD_FRAME: 'check that --endpoints names dle nodes',
  DLE_HELLO_REFUSED: 'check --endpoints, the --tls options, and the versions on both sides',
  DLE_DISK_FULL: 'free disk space on the nodes',
  DLE_STORAGE_POISONED: 'check the disk of that node; its log has the details',
};

/** The command that shows whether another command took effect. The default is `dle get`. */
const CHECKS: ReadonlyMap<string | undefined, string> = new Map([
  ['member', 'dle member list'],
  ['transfer', 'dle status'],
  ['upgrade', 'dle upgrade'],
]);

/**
 * Returns one line with code, message and advice. `command`: the command that has failed.
 * `endpoints`: the nodes that it has asked.
 */
export function describeFailure(
  thrown: unknown,
  command?: string,
  endpoints?: readonly string[],
): string {
  // The message names the process that holds the directory.
  const isDirectory = endpoints !== undefined && !isAddress(endpoints[0]!);
  if (isDirectory && isDleError(thrown, 'DLE_TIMEOUT')) return failureLine('dle', thrown);
  if (isUnanswered(thrown)) {
    return failureLine('dle', shorten(thrown), { DLE_TIMEOUT: startOrName(endpoints) });
  }
  // These commands fill a disk of this machine, which their error names.
  const isLocal = command === 'backup' || command === 'restore' || command === 'repair';
  if (isLocal && isDleError(thrown, 'DLE_DISK_FULL')) return failureLine('dle', thrown);
  const check = CHECKS.get(command) ?? 'dle get';
  const unknown = `check with "${check}" before you try again`;
  const error = isDleError(thrown, 'DLE_TIMEOUT') ? shorten(thrown, endpoints) : thrown;
  return failureLine('dle', error, { ...ADVICE, DLE_OUTCOME_UNKNOWN: unknown });
}

/**
 * Shortens the message of a timeout. The errors of the single endpoints were already reported while
 * the command was running. The answer of a node is kept, without its details.
 */
function shorten({ message, cause }: DleError, endpoints?: readonly string[]): DleError {
  const [what = ''] = message.split(': ');
  const where = endpoints === undefined ? '' : ` at ${endpoints.join(', ')}`;
  const isAnswer = isDleError(cause) && cause.code !== 'DLE_CONNECTION_LOST';
  const answer = isAnswer ? ` (${cause.code}: ${cause.message.split(/[;.] /)[0]})` : '';
  return new DleError('DLE_TIMEOUT', what + where + answer);
}

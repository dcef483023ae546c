import { Client } from '@dle/client';
import { DleError } from '@dle/common';
import { FaultLog, sleep } from '@dle/common/internal';
import { idleSockets } from '@dle/net/internal';
import type { Member } from '../../base/shared/member.js';
import type { IdentifyComponents } from '../peers/identify.js';

/** Delay between two attempts, in milliseconds. */
const RETRY_MS = 5_000;
/** Timeout of one attempt, in milliseconds. The new node has to catch up in this time. */
const CATCH_UP_MS = 600_000;

export interface ReplaceLostMemberOptions {
  readonly self: Member;
  /** Id of the lost member. */
  readonly lost: number;
  /** Addresses of nodes of the cluster. */
  readonly endpoints: readonly string[];
  /** Token of an administrator, if the cluster needs one. */
  readonly token: string | undefined;
  readonly signal: AbortSignal;
}

/**
 * Replaces a lost member by this new node. Retries until the cluster accepts the change, which it
 * refuses while it has no majority.
 *
 * @throws DleError `DLE_ABORTED`
 */
export async function replaceLostMember(
  components: IdentifyComponents,
  { self, lost, endpoints, token, signal }: ReplaceLostMemberOptions,
): Promise<void> {
  const { clock, logger, sockets = idleSockets } = components;
  const { id, address } = self;
  const faults = new FaultLog(components);
  const subject = `node ${lost}`;
  await using client = new Client({ ...components, sockets }, { endpoints, token });
  try {
    while (!signal.aborted) {
      try {
        await client.replaceMember(lost, id, address, { timeoutMs: CATCH_UP_MS, signal });
        faults.end(subject);
        logger.info({ lost }, `this node has replaced node ${lost}, whose data is lost`);
        return;
      } catch (thrown) {
        if (signal.aborted) break;
        const error = DleError.from(thrown);
        faults.report(subject, `${subject} is not replaced yet: ${error.message}`, error);
      }
      await sleep(clock, RETRY_MS, signal);
    }
  } finally {
    faults.clear();
  }
  throw new DleError('DLE_ABORTED', 'the node is stopping');
}

import { DleError } from '@dle/common';
import { type Answer, DeferredAnswer, type Rpc, type RpcHandler } from '@dle/net';
import { OLDEST_PEER, outdated } from '../shared/level.js';
import { CLOCK } from './identify.js';

/*
 * A build before 0.3.0 greets with the same cluster version as 0.3.0. So a connection to a member
 * of that cluster version is used only after the member has named its release on it.
 */

/** Resolves with the refusal of the member at the other end, or undefined if it may take part. */
export async function askRelease(rpc: Rpc, node: number): Promise<DleError | undefined> {
  const { control } = await rpc.request({ op: CLOCK });
  return outdated(node, OLDEST_PEER.level, OLDEST_PEER.level, `${control.version}`);
}

/**
 * Returns a handler for an accepted connection, which holds back what the member sends until it has
 * named its release. If that is too old, the connection closes with the reason.
 */
export function afterReleaseCheck(rpc: Rpc, handler: RpcHandler): RpcHandler {
  let held: (() => void)[] | undefined = [];
  const check = async (): Promise<void> => {
    const refusal = await askRelease(rpc, rpc.hello.node ?? 0);
    if (refusal !== undefined) throw refusal;
    for (const handle of held!) handle();
    held = undefined;
  };
  // The request has to follow the welcome.
  queueMicrotask(() => void check().catch((thrown) => rpc.close(DleError.from(thrown))));
  return {
    ...handler,
    message: (control, raw) => {
      if (held === undefined) handler.message?.(control, raw, rpc);
      else held.push(() => handler.message?.(control, raw, rpc));
    },
    request: (control, raw) => {
      if (held === undefined) return handler.request!(control, raw, rpc);
      const answer = async (): Promise<Answer> => promised(handler.request!(control, raw, rpc));
      return new Promise((resolve) => held!.push(() => resolve(answer())));
    },
  };
}

function promised(answer: Answer | DeferredAnswer | Promise<Answer>): Answer | Promise<Answer> {
  if (!(answer instanceof DeferredAnswer)) return answer;
  return new Promise((resolve, reject) =>
    answer.onSettled((error, given) => (given === undefined ? reject(error) : resolve(given))),
  );
}

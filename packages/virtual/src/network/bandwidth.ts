import type { HoldRule } from './virtual-network.js';

/**
 * Returns a rule that lets each of the `hosts` send `bytesPerMs` to the others of them. All its
 * connections share one queue, so a heartbeat waits behind the data that is on its way.
 */
export function limitedBandwidth(
  time: { readonly now: number },
  hosts: readonly number[],
  bytesPerMs: number,
): HoldRule {
  const freeAt = new Map(hosts.map((host) => [host, 0]));
  return ({ length }, { host, remoteHost }) => {
    if (!freeAt.has(host) || !freeAt.has(remoteHost)) return 0;
    const sentAt = Math.max(freeAt.get(host)!, time.now) + length / bytesPerMs;
    freeAt.set(host, sentAt);
    return sentAt - time.now;
  };
}

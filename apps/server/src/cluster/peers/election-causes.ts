/**
 * A delay of this fraction of the election timeout can spoil an election, which has several steps.
 */
export const LONG_PART = 0.25;

/** What can keep a node from answering in time, in milliseconds. */
export interface Timing {
  readonly electionTimeoutMs?: number | undefined;
  /** The node's longest recent flush of the log. */
  readonly flushMs?: number | undefined;
  /** The longest recent block of the node's event loop. */
  readonly pauseMs?: number | undefined;
}

/** What this node knows about a member, or about itself. */
export interface MemberTiming extends Timing {
  readonly id: number;
  readonly usualRoundTripMs?: number | undefined;
  /** Whether the member neither answers nor refuses connections. */
  readonly isSilent?: boolean | undefined;
}

/** For each kind of delay: its field, its description, and a remedy other than a longer timeout. */
const DELAYS = [
  ['usualRoundTripMs', 'a round trip to node ID takes', ''],
  ['flushMs', 'an fsync at node ID took about', 'use a faster disk, or '],
  ['pauseMs', 'the event loop of node ID was blocked for', 'give the process more CPU time, or '],
] as const;

/**
 * Returns what may prevent a stable leader, with the remedy, by kind of cause. `timeoutMs` is the
 * election timeout of this node.
 */
export function causesIn(members: readonly MemberTiming[], timeoutMs: number): Map<string, string> {
  const causes = new Map<string, string>();
  const setting = `electionTimeoutMs is ${timeoutMs}`;
  // Delays far below the longest delay are left out, because they would only distract.
  const all = members.flatMap((member) => DELAYS.map(([kind]) => member[kind] ?? 0));
  const longMs = LONG_PART * Math.max(timeoutMs, ...all);
  for (const [kind, words, remedy] of DELAYS) {
    const msOf = (member: MemberTiming): number => Math.round(member[kind] ?? 0);
    const worst = members.reduce((one, other) => (msOf(other) > msOf(one) ? other : one));
    if (msOf(worst) < longMs) continue;
    const delay = `${words.replace('ID', `${worst.id}`)} ${msOf(worst)} ms`;
    causes.set(kind, `${delay}, and ${setting}: ${remedy}raise it on all nodes`);
  }
  const other = members.find(
    ({ electionTimeoutMs = timeoutMs }) => electionTimeoutMs !== timeoutMs,
  );
  if (other !== undefined) {
    const difference = `${setting}, but ${other.electionTimeoutMs} at node ${other.id}`;
    causes.set('settings', `${difference}: use the same value on all nodes`);
  }
  const silent = members.flatMap(({ id, isSilent }) => (isSilent === true ? [id] : []));
  if (silent.length > 0) {
    causes.set(
      'silence',
      `node ${silent.join(', ')} does not answer in time, and ${setting}: if the node ` +
        'runs, look for a one-way network partition, or raise it on all nodes ' +
        'for long round trips',
    );
  }
  return causes;
}

export function unknownCause(timeoutMs: number): string {
  return (
    'round trips, fsyncs and event-loop pauses are short at the moment, and electionTimeoutMs is ' +
    `${timeoutMs}: look for packet loss, or raise it on all nodes`
  );
}

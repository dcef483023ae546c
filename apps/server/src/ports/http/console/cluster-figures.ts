import type { DiskView, FiguresView, LoadView } from '@dle/console/internal';
import type { NodeStatus, NodeUsage, UsageMinute } from '@dle/protocol';

/** The current minute is left out of the figures until it has lasted this many milliseconds. */
const YOUNG_MS = 10_000;

export interface Measured {
  readonly status: NodeStatus;
  readonly usage: NodeUsage | undefined;
}

/** Sums up the nodes that have answered. `source` has the newest state. */
export function figuresOf(
  nodes: readonly Measured[],
  source: NodeStatus | undefined,
  now: number,
): FiguresView {
  const histories = nodes.map(({ usage }) => usage?.minutes ?? []).filter(({ length }) => length);
  // The minutes of the nodes begin at different times, so they are matched from the end.
  const settled = histories.map((minutes) =>
    minutes.length > 1 && minutes.at(-1)!.durationMs < YOUNG_MS ? minutes.slice(0, -1) : minutes,
  );
  const length = Math.max(0, ...settled.map((minutes) => minutes.length));
  const minutes = Array.from({ length }, (_, at) =>
    loadOf(settled.flatMap((history) => history.at(at - length) ?? [])),
  );
  const backupAt = source?.backupVerifiedAt;
  return {
    keys: source?.keys,
    dataBytes: source?.bytes,
    backupAgeMs: backupAt === undefined ? undefined : Math.max(0, now - backupAt),
    load: minutes.at(-1),
    commitWaitMs: nodes.find(({ usage }) => usage?.commitWaitMs)?.usage?.commitWaitMs,
    minutes,
    disk: fullestDisk(nodes),
  };
}

/** Sums up the load of one minute. `minutes` has that minute from each node. */
function loadOf(minutes: readonly UsageMinute[]): LoadView {
  const rates = minutes.map(({ requests, durationMs }) => (1_000 * requests) / (durationMs || 1));
  const p99s = minutes.flatMap(({ p99Us }) => p99Us ?? []);
  return {
    perSecond: rates.reduce((sum, rate) => sum + rate, 0),
    p99: p99s.length === 0 ? undefined : Math.max(...p99s) / 1_000,
    failures: minutes.reduce((sum, { failures = 0 }) => sum + failures, 0) || undefined,
  };
}

function fullestDisk(nodes: readonly Measured[]): DiskView | undefined {
  const disks = nodes.flatMap(({ status: { node }, usage }) => {
    const freeBytes = usage?.diskFreeBytes;
    if (freeBytes === undefined) return [];
    const known = usage!.minutes.filter(({ diskFreeBytes }) => diskFreeBytes !== undefined);
    const history = [...known.map(({ diskFreeBytes }) => diskFreeBytes!), freeBytes];
    const historyMs = known.reduce((sum, { durationMs }) => sum + durationMs, 0);
    return { node, freeBytes, history, historyMs };
  });
  return disks.sort((one, other) => one.freeBytes - other.freeBytes)[0];
}

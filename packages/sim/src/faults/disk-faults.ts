import { equalBytes } from '@dle/common';
import type { Dice } from '@dle/common/testing';
import { compressedFiles, isCompressed } from '../checks/compressed-files.js';
import type { Machine } from '../cluster/machine.js';
import type { DiskFault } from '../plan.js';
import { type FaultAction, type FaultContext, pickReplaceable } from './fault-context.js';
import { loseEnd } from './lost-end.js';

/** Most I/O operations until the one with a fault. */
const MAX_OPERATIONS = 200;
/** Most writes, flushes or reads until the one that fails. */
const MAX_CALLS = 20;
/** Most free bytes on a disk that is almost full. */
const MAX_FREE_BYTES = 30_000;
/** Most bits of a file that are flipped at once. */
const MAX_FLIPS = 30;
/** Largest slowdown of a disk. */
const MAX_SLOW = 50;

/** Operations without changes. Ending a process during one is the same as between two others. */
const READ_ONLY = /^(?:open|read|size|identify)\b/;

/** The faults of disks. */
export const DISK_FAULTS: Readonly<Record<DiskFault, FaultAction>> = {
  crashInOperation: ({ machine, dice }) => {
    machine.vfs.plan({ crashAtOperation: dice.magnitude(MAX_OPERATIONS), counts });
    return true;
  },
  killInOperation: ({ machine, dice }) => {
    machine.vfs.plan({ killAtOperation: dice.magnitude(MAX_OPERATIONS), counts });
    return true;
  },
  fillDisk: (context) => {
    const { cluster, machine } = context;
    const hasCompressed = compressedFiles(machine.vfs).length > 0;
    if (hasCompressed) cluster.coverage.count('disk full beside compressed files');
    return fillDisk(context);
  },
  failFlush,
  failWrite: ({ cluster, machine, dice }) => {
    cluster.allowDiskErrors(machine);
    machine.vfs.plan({ failWrite: dice.magnitude(MAX_CALLS) });
    return true;
  },
  // A node treats unreadable data as lost and fetches it from the others.
  failRead: (context) => {
    const { cluster, dice } = context;
    const machine = pickReplaceable(context);
    if (machine === undefined) return false;
    cluster.allowDiskErrors(machine);
    cluster.markDamaged(machine);
    machine.vfs.plan({ failRead: dice.magnitude(MAX_CALLS) });
    return true;
  },
  slowDisk: ({ cluster, machine, dice }) => {
    machine.device.slowDown(dice.between(2, MAX_SLOW), dice.between(1, cluster.timeouts(8)));
    return true;
  },
  hangDisk: ({ cluster, machine, dice }) => {
    machine.device.hang(dice.between(1, cluster.timeouts(8)));
    return true;
  },
  flipBits: (context) => damageFile(context, flipBits),
  loseEnd,
  loseFile: (context) =>
    damageFile(context, ({ vfs }, path) => vfs.undisturbed(() => vfs.unlinkSync(path))),
  wipe: ({ cluster, machine }) => {
    machine.crash();
    cluster.wipe(machine);
    return true;
  },
};

/** Damages one data file of a machine whose data the others have. */
function damageFile(context: FaultContext, how: typeof flipBits): boolean {
  const { cluster, dice } = context;
  const machine = pickReplaceable(context);
  const paths =
    machine?.vfs.paths.filter((path) => {
      if (machine.vfs.sizeOf(path) === 0 || isOnlyIdentity(machine, path)) return false;
      return !isLogEnd(machine, path) || !cluster.damagedFiles(machine).has(path);
    }) ?? [];
  if (machine === undefined || paths.length === 0) return false;
  const path = dice.pick(paths);
  cluster.say(machine.name, `is damaged in ${path}`);
  cluster.markDamaged(machine, path);
  if (isCompressed(machine.vfs, path)) cluster.coverage.count('compressed file damaged');
  how(machine, path, dice);
  return true;
}

/**
 * Whether `path` is the last segment of a log. Only one bit of it may flip. More damage could
 * remove the last entries together with the frame that says they were flushed, which no recovery
 * could notice.
 */
function isLogEnd({ vfs }: Machine, path: string): boolean {
  const segments = vfs.paths.filter((each) => /\/node-\d+\/[^/]*\.segment$/.test(each));
  return path === segments.sort().at(-1);
}

/**
 * Whether `path` is the only copy of a node's identity. The node restores its second copy every
 * minute, which is longer than a run. If it lost both, and the end of its log, it could not know
 * what it had acknowledged.
 */
function isOnlyIdentity({ vfs }: Machine, path: string): boolean {
  const [, stem, copy] = /^(.*\/identity)(\.copy)?$/.exec(path) ?? [];
  if (stem === undefined) return false;
  const twin = copy === undefined ? `${stem}.copy` : stem;
  return !vfs.paths.includes(twin) || !equalBytes(vfs.contentOf(twin), vfs.contentOf(path));
}

function flipBits(machine: Machine, path: string, dice: Dice): void {
  const { vfs } = machine;
  const content = vfs.contentOf(path);
  // Most of a file is allocated space that is never read.
  const written = 1 + content.findLastIndex((byte) => byte !== 0);
  const size = written > 0 && dice.chance(0.8) ? written : content.length;
  const flips = isLogEnd(machine, path) ? 1 : dice.magnitude(MAX_FLIPS);
  for (let left = flips; left > 0; left--) {
    vfs.flipBit(path, dice.between(0, size - 1), dice.between(0, 7));
  }
}

/**
 * Fails any flush, or the next one of the log. The data of a failed flush stays in the page cache,
 * so a power failure follows the second kind and shows whether the node has relied on that data.
 */
function failFlush({ cluster, machine, dice }: FaultContext): boolean {
  const { life, vfs, device } = machine;
  cluster.allowDiskErrors(machine);
  if (dice.chance(0.5)) {
    vfs.plan({ failFlush: dice.magnitude(MAX_CALLS) });
    return true;
  }
  const crash = (): void => {
    if (machine.life !== life || !machine.isRunning || device.isCalm) return;
    machine.crash();
    cluster.startLater(machine);
  };
  vfs.unflushable = (path) => {
    if (device.isCalm || !isLogEnd(machine, path)) return false;
    vfs.unflushable = undefined;
    cluster.schedule(dice.between(1, cluster.timeouts(1)), crash);
    return true;
  };
  return true;
}

function fillDisk({ cluster, machine, dice }: FaultContext): boolean {
  const { vfs, name } = machine;
  cluster.allowDiskErrors(machine);
  vfs.capacityBytes = vfs.usedBytes + dice.magnitude(MAX_FREE_BYTES);
  cluster.schedule(dice.between(1, cluster.timeouts(6)), () => {
    cluster.say(name, 'has room on its disk again');
    vfs.capacityBytes = Number.POSITIVE_INFINITY;
  });
  return true;
}

function counts(operation: string): boolean {
  return !READ_ONLY.test(operation);
}

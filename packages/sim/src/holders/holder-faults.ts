import type { MachineOfPrograms } from './machine-of-programs.js';
import { type Program, SESSION_TTL_MS } from './program.js';

/** Three such stops in a row are shorter than the time to live of a session. */
const MAX_STOP_MS = 2_000;
/** The time for a read that needs no node, with the opening of the files. */
const MAX_READ_MS = 500;

/** Causes a fault, and returns for how many milliseconds it may keep the programs from working. */
type Fault = (machine: MachineOfPrograms, victim: Program) => number;

export const HOLDER_FAULTS: Readonly<Record<string, Fault>> = {
  kill: (machine, victim) => {
    machine.kill(victim);
    return 0;
  },
  exit: (machine, victim) => {
    machine.exit(victim);
    return 0;
  },
  close: (_, victim) => {
    void victim.end(true);
    return 0;
  },
  runOutOfWork: (_, victim) => {
    void victim.end(false);
    return 0;
  },
  /** Only a holder that can be found may be silent for longer than a session lives. */
  stop: (machine, victim) => {
    const { dice, holder, world } = machine;
    const isLong = victim === holder && victim.folder.sockets.includes('node') && dice.chance(0.4);
    const ms = isLong
      ? dice.within(SESSION_TTL_MS, 2 * SESSION_TTL_MS)
      : dice.within(1, MAX_STOP_MS);
    victim.process.pause(ms);
    if (victim === holder) checkReadsDuring(machine, ms);
    victim.stoppedUntil = world.now + ms;
    return ms;
  },
  failOnce: ({ dice, vfs }) => {
    vfs.plan({ [dice.pick(['failWrite', 'failFlush'])]: dice.between(1, 3) });
    return 0;
  },
  /** As without descriptors or permissions: the others have to go on meanwhile. */
  failForGood: ({ programs }, victim) => {
    for (const program of programs) program.cannotWrite = program === victim;
    return 0;
  },
  /** The holder must neither take the process for dead, nor spin. */
  useUpDescriptors: ({ holder, world }, victim) => {
    if (victim === holder) return 0;
    victim.folder.lacksDescriptors = true;
    world.clock.setTimer(() => (victim.folder.lacksDescriptors = false), MAX_STOP_MS);
    return MAX_STOP_MS;
  },
  /** Clients cannot tell a stopped holder without a socket from one that turns them away. */
  removeSockets: ({ directory, holder, world }) => {
    if ((holder?.stoppedUntil ?? 0) <= world.now + MAX_STOP_MS) directory.entries.clear();
    return 0;
  },
  losePower: (machine) => {
    machine.vfs.crash();
    for (const program of [...machine.programs]) machine.kill(program);
    if (machine.vfs.down) machine.vfs.restart();
    machine.startReader();
    return 0;
  },
  /** As a restore of a backup that has everything, beside the read-only process. */
  replaceFiles: (machine) => {
    const { vfs } = machine;
    for (const program of [...machine.programs]) machine.kill(program);
    vfs.copyAll();
    return 0;
  },
};

/** The other processes go on reading while the holder is stopped. */
function checkReadsDuring(machine: MachineOfPrograms, ms: number): void {
  const { world, programs, reader, holder } = machine;
  if (ms < MAX_READ_MS) return;
  const others = programs.filter((one) => one !== holder && one.reading.answeredAt !== undefined);
  world.clock.setTimer(() => {
    const since = world.now - MAX_READ_MS;
    const isFree = (one: Program) =>
      one.isWorking && one.stoppedUntil < since && one !== machine.holder;
    const waiting = others.filter((one) => programs.includes(one) && isFree(one));
    for (const { reading } of [
      ...waiting,
      ...(reader && reader === machine.reader ? [reader] : []),
    ]) {
      if ((reading.answeredAt ?? 0) < since) machine.fail('a read waits for a stopped holder');
    }
  }, ms);
}

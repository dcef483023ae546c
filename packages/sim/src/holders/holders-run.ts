import { HOLDER_FAULTS } from './holder-faults.js';
import { MachineOfPrograms } from './machine-of-programs.js';
import { MAX_LOCKED_MS, SESSION_TTL_MS } from './program.js';

const ROUNDS = 8;
const MOST_PROGRAMS = 4;
/** After the death of a process, the others go on within this time, in milliseconds. */
const AFTER_KILL_MS = 500;
/** After other faults, a backoff may come on top of the wait for a connection to close. */
const AFTER_FAULTS_MS = 3_000;
/** Twice the interval in which a holder checks its directory, and the longest backoff. */
const CALM_MS = 1_200;
const MAX_ALONE_MS = 500;
/** A reader is idle after this time without a read. */
const IDLE_MS = 4_000;
/** An idle reader lets go of a removed file within this time. */
const KEEPS_FILES_MS = 5_000;
/** A process that spins makes thousands of attempts to connect in a second. */
const MAX_CONNECTS_PER_SECOND = 300;

/**
 * The workload `holders`: applications and commands share a directory, while they end in all ways,
 * are stopped, and meet a failing disk. Resolves with the names of the faults, and throws if a
 * promise of `open` is broken.
 */
export function runHolders(seed: number, trace?: (line: string) => void): Promise<string[]> {
  const machine = new MachineOfPrograms(seed, trace);
  return machine.world.run(async () => {
    const caused: string[] = [];
    for (let count = 0; count < 3; count++) startOne(machine);
    await recover(machine);
    machine.startReader();
    for (let round = 0; round < ROUNDS; round++) caused.push(...(await runRound(machine)));
    await stayCalm(machine);
    await checkIdleReader(machine);
    await checkWrites(machine);
    return caused;
  });
}

function startOne(machine: MachineOfPrograms): void {
  machine.start(machine.dice.chance(0.3) ? 'command' : 'application');
}

/** Causes up to three faults shortly after each other, and checks that all programs go on. */
async function runRound(machine: MachineOfPrograms): Promise<string[]> {
  const { world, dice, directory, programs } = machine;
  const [since, connects] = [world.now, directory.connects];
  const wasHealthy = programs.length > 1 && programs.every(({ cannotWrite }) => !cannotWrite);
  const names = Array.from({ length: dice.pick([1, 1, 2, 3]) }, () =>
    dice.pick(['kill', ...Object.keys(HOLDER_FAULTS)]),
  );
  let endsAt = world.now;
  for (const name of names) {
    await world.sleep(dice.within(1, dice.pick([10, 200])));
    if (programs.length === 0) startOne(machine);
    const withLock = programs.find(({ lock }) => lock !== undefined);
    const victim = dice.pick([machine.holder, withLock]) ?? dice.pick(programs);
    machine.say(`fault: ${name}, ${victim.name}`);
    endsAt = Math.max(endsAt, world.now + HOLDER_FAULTS[name]!(machine, victim));
  }
  const isOneDeath = wasHealthy && names.length === 1 && ['kill', 'exit'].includes(names[0]!);
  if (isOneDeath) await untilAnswered(machine, AFTER_KILL_MS);
  // The read-only process is alone meanwhile.
  if (programs.length === 0) await world.sleep(dice.within(0, MAX_ALONE_MS));
  // A newcomer has to find the holder, and one program has to be able to run the node.
  if (programs.length >= MOST_PROGRAMS) void dice.pick(programs).end(true);
  startOne(machine);
  await world.sleep(endsAt - world.now);
  if (names.includes('removeSockets')) {
    // The sockets come back, but a process that has died meanwhile is noticed only by its silence.
    await untilAnswered(machine, AFTER_FAULTS_MS);
    await world.sleep(CALM_MS);
    // Each new holder counts the time to live anew.
    if (names.length > 1) await untilGranted(machine, 3 * SESSION_TTL_MS);
  }
  await recover(machine);
  const perSecond = ((directory.connects - connects) * 1_000) / Math.max(1_000, world.now - since);
  if (perSecond > MAX_CONNECTS_PER_SECOND) {
    throw new Error(`the processes try to connect ${perSecond.toFixed(0)} times a second`);
  }
  return names;
}

async function recover(machine: MachineOfPrograms): Promise<void> {
  const { programs } = machine;
  await untilAnswered(machine, AFTER_FAULTS_MS);
  await untilGranted(machine, AFTER_FAULTS_MS + MAX_LOCKED_MS);
  await until(machine, 'a program has not ended', AFTER_FAULTS_MS, () =>
    programs.every((one) => one.isWorking),
  );
  await untilAnswered(machine, AFTER_FAULTS_MS);
}

function untilGranted(machine: MachineOfPrograms, ms: number): Promise<void> {
  const since = machine.world.now;
  return until(machine, 'the lock has not passed on', ms, () => machine.answers.grantedAt > since);
}

function untilAnswered(machine: MachineOfPrograms, ms: number): Promise<void> {
  const since = machine.world.now;
  return until(machine, 'not all programs have had an answer', ms, () =>
    machine.programs.every(({ isWorking, answeredAt }) => !isWorking || answeredAt > since),
  );
}

/** An application takes the directory from a command, and then nothing moves. */
async function stayCalm(machine: MachineOfPrograms): Promise<void> {
  const { world, programs, vfs, directory } = machine;
  vfs.plan({});
  for (const program of programs) program.cannotWrite = false;
  for (const program of programs.filter(({ role }) => role === 'application'))
    machine.kill(program);
  machine.start('command');
  await recover(machine);
  machine.start('application');
  await recover(machine);
  await world.sleep(CALM_MS);
  if (machine.holder?.role !== 'application') {
    throw new Error(`${machine.holder?.name} holds the directory beside an application`);
  }
  const { elections } = machine;
  const entries = [...directory.entries.values()];
  machine.start('command');
  machine.start('application');
  await world.sleep(CALM_MS);
  const now = [...directory.entries.values()];
  if (machine.elections > elections || entries.some((entry) => !now.includes(entry))) {
    throw new Error('the holder or a socket of a healthy directory has changed');
  }
}

/** Compaction goes on, and a process that no longer reads must not keep its garbage. */
async function checkIdleReader(machine: MachineOfPrograms): Promise<void> {
  const { world, reader, vfs } = machine;
  await reader!.stop();
  // A reader that falls behind compaction would end for that reason.
  machine.holder!.process.pause(IDLE_MS);
  await world.sleep(IDLE_MS);
  const { openFiles } = reader!.process.disk;
  const removed = () => [...openFiles].filter(({ path }) => !vfs.exists(path));
  const isOver = () => openFiles.size === 0 || removed().length > 0;
  await until(machine, 'compaction has removed no file of the reader', 4 * KEEPS_FILES_MS, isOver);
  const kept = removed();
  if (kept.length > 0) await world.sleep(KEEPS_FILES_MS);
  const file = kept.find((one) => openFiles.has(one));
  if (file !== undefined) throw new Error(`an idle reader still has ${file.path} open`);
}

async function checkWrites(machine: MachineOfPrograms): Promise<void> {
  const { programs, answers } = machine;
  const { counts, keys } = answers;
  await Promise.all(programs.map((program) => program.finish()));
  const { client } = programs[0]!;
  const count = Number(await client.get('count'));
  if (count < answers.highestCount || count > answers.increments) {
    const begun = `${answers.increments} were begun, and ${counts.size} acknowledged`;
    machine.fail(`${count} increments have taken effect; ${begun}`);
  }
  const stored = new Set<string>();
  for await (const { key } of client.range({ prefix: 'key/' })) stored.add(`${key}`);
  const lost = keys.find((key) => !stored.has(key));
  if (lost !== undefined) machine.fail(`the acknowledged put of ${lost} is lost`);
  await Promise.all(programs.map((program) => program.end(true)));
  if (machine.problem !== undefined) throw new Error(machine.problem);
}

/** Waits for `isSo`. Throws after `ms`, or as soon as a program has seen a problem. */
async function until(
  machine: MachineOfPrograms,
  otherwise: string,
  ms: number,
  isSo: () => boolean,
): Promise<void> {
  await machine.world
    .until(otherwise, () => machine.problem !== undefined || isSo(), ms)
    .catch(() => machine.fail(`${otherwise} within ${ms} ms`));
  if (machine.problem !== undefined) throw new Error(machine.problem);
}

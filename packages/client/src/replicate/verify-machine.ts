import { inspect, isDeepStrictEqual } from 'node:util';
import { type Codec, checkOptions, DleError, systemClock } from '@dle/common';
import { bytesOf, latin1, storedView, timeOfDayOn } from '@dle/common/internal';
import { Applier, Thrown } from './applier.js';
import { type Head, placeOf, START } from './layout.js';
import { adapterOf, checkMachine, codecFor, type StateMachine } from './machine.js';
import { messageOf } from './replica-errors.js';
import { chunksOf } from './snapshot-parts.js';

/** Options of `verifyMachine`. */
export interface VerifyOptions<Command = unknown, Machine = StateMachine<Command>> {
  /** Converts the commands. Default: `msgpack()`. */
  readonly codec?: Codec<Command> | undefined;
  /** Returns the state to compare. Default: the fields of the machine, and its snapshot. */
  readonly read?: ((machine: Machine) => unknown) | undefined;
}

/** The `now` of the first command. Each further one comes a second later. */
const FIRST_TIME: number = Date.UTC(2030, 0, 1);
/** Bounds the wait for the next millisecond, because a test may have stopped the clock. */
const MAX_SPINS = 100_000;
const NEVER: AbortSignal = new AbortController().signal;

/**
 * Tests a machine without a cluster. One machine applies all commands. Before each command, a
 * second, new machine restores the snapshot of the first. It must then give the same answer, and
 * reach the same state. `create` returns a machine with an empty state, and gets another number in
 * each call.
 *
 * @throws DleError `DLE_COPIES_DIFFER`, which names the first difference; `DLE_COPY_STOPPED`
 */
export async function verifyMachine<Command, Machine extends StateMachine<Command>>(
  create: (number: number) => (Machine & StateMachine<Command>) | Promise<Machine>,
  commands: Iterable<Command>,
  options: VerifyOptions<Command, Machine> = {},
): Promise<void> {
  checkOptions(options as VerifyOptions, { codec: true, read: true }, 'verifyMachine');
  const open = new Set<Trial<Command, Machine>>();
  let created = 0;
  const start = async (): Promise<Trial<Command, Machine>> => {
    const trial = new Trial<Command, Machine>(await create(++created), options);
    open.add(trial);
    return trial;
  };
  try {
    const first = await start();
    const adapter = adapterOf(first.machine);
    const empty = await first.snapshot();
    let late: Trial<Command, Machine> | undefined;
    let number = 0;
    const step = async (command: Command): Promise<unknown> => {
      const name = `command ${++number}, ${shown(command)}`;
      const bytes = first.encode(command);
      const second = await start();
      // No replica restores the snapshot of an empty state.
      if (number > 1) await second.restore(await first.snapshot());
      const answer = first.apply(bytes, number);
      // Let the clock advance, so that an `apply` that reads it gives different results in the two
      // machines.
      spinToNextMillisecond();
      compare(number, `the answer to ${name}`, plain(answer), plain(second.apply(bytes, number)));
      compare(number, `the state after ${name}`, await first.state(), await second.state());
      await second.restore(await first.snapshot());
      compare(
        number,
        `the restored state after ${name}`,
        await first.state(),
        await second.state(),
      );
      if (late === undefined) late = second;
      else {
        open.delete(second);
        second.close();
      }
      return answer;
    };
    await adapter?.start({
      async submit(command) {
        const answer = await step(command as Command);
        if (answer instanceof Thrown) throw answer.error;
      },
      sync: async () => {},
    });
    for (const command of commands) await step(command);
    if (late === undefined) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'verifyMachine: there are no commands');
    }
    const last = await first.snapshot();
    await late.restore(last);
    const what = 'the state after a restore over an older one';
    compare(number, what, await first.state(), await late.state());
    if (options.read === undefined && isDeepStrictEqual(empty.parts, last.parts)) {
      const message =
        'the snapshot is the same before and after all commands, so it may lack the state. ' +
        'If that is right, pass the option read';
      throw new DleError('DLE_COPIES_DIFFER', message, { details: { command: number } });
    }
  } finally {
    for (const trial of open) trial.close();
  }
}

interface Snapshot {
  readonly head: Head;
  readonly parts: readonly Uint8Array[];
}

/** A machine that is called as a replica would call it. */
class Trial<Command, Machine extends StateMachine<Command>> {
  readonly machine: Machine;
  readonly #read: ((machine: Machine) => unknown) | undefined;
  readonly #codec: Codec<Command>;
  readonly #applier: Applier<Command>;
  #answer: unknown;

  constructor(machine: Machine, { codec, read }: VerifyOptions<Command, Machine>) {
    checkMachine(machine);
    this.machine = machine;
    this.#read = read ?? adapterOf(machine)?.read;
    this.#codec = codecFor(machine, codec, 'verifyMachine');
    this.#applier = new Applier({
      machine,
      codec: this.#codec,
      signal: NEVER,
      claim: () => undefined,
      observe: (_, answers) => {
        this.#answer = answers?.[0];
      },
    });
    this.#applier.begin('verifyMachine');
  }

  encode(command: Command): Uint8Array {
    return new Uint8Array(bytesOf(this.#codec.encode(command), 'the encoded command'));
  }

  apply(bytes: Uint8Array, number: number): unknown {
    const { version } = this.#applier;
    const [place, now] = [placeOf(0, number), FIRST_TIME + 1_000 * (number - 1)];
    const commands = [storedView(bytes.slice())];
    this.#applier.apply([{ sender: 0, number, now, version, place, commands }]);
    return this.#answer;
  }

  async snapshot(): Promise<Snapshot> {
    const parts: Uint8Array[] = [];
    const store = async (part: Uint8Array): Promise<void> => void parts.push(part);
    const place = await this.#applier.snapshot({ signal: NEVER, onChunk: () => {}, store });
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    const { version } = this.#applier;
    return { head: { id: '', place, floor: START, parts: parts.length, bytes, version }, parts };
  }

  restore(snapshot: Snapshot): Promise<void> {
    return this.#applier.restore(snapshot.head, chunksIn(snapshot));
  }

  async state(): Promise<unknown> {
    if (this.#read !== undefined) return this.#read(this.machine);
    const fields = Object.entries(this.machine).filter(
      ([name, value]) => typeof value !== 'function' && name !== 'applied',
    );
    let text = '';
    for await (const chunk of chunksIn(await this.snapshot())) text += latin1(chunk);
    return { ...Object.fromEntries(fields), 'snapshot()': text };
  }

  close(): void {
    (this.machine as Partial<Disposable>)[Symbol.dispose]?.();
  }
}

function chunksIn({ head, parts }: Snapshot): ReturnType<typeof chunksOf> {
  async function* each(): AsyncGenerator<Uint8Array> {
    yield* parts;
  }
  return chunksOf(each(), head.bytes);
}

function spinToNextMillisecond(): void {
  const now = Math.floor(timeOfDayOn(systemClock));
  for (let spins = 0; spins < MAX_SPINS && timeOfDayOn(systemClock) < now + 1;) spins++;
}

function plain(answer: unknown): object {
  return answer instanceof Thrown ? { error: messageOf(answer.error) } : { result: answer };
}

function compare(command: number, what: string, first: unknown, second: unknown): void {
  if (isDeepStrictEqual(first, second)) return;
  const { path, one, other } = narrowed('', first, second);
  const message =
    `${what} differs${path && ` in ${path}`}: ${shown(one)} in the machine that has applied all ` +
    `commands, and ${shown(other)} in a second one`;
  throw new DleError('DLE_COPIES_DIFFER', message, { details: { command } });
}

/** Descends into two values, and returns the first part in which they differ, with its path. */
function narrowed(
  path: string,
  one: unknown,
  other: unknown,
  depth = 0,
): { path: string; one: unknown; other: unknown } {
  if (typeof one === 'string' && typeof other === 'string') {
    let at = 0;
    while (one[at] === other[at]) at++;
    const cut = (text: string): string => (at > 40 ? `…${text.slice(at - 40)}` : text);
    return { path, one: cut(one), other: cut(other) };
  }
  const isAlike = isObject(one) && isObject(other) && one.constructor === other.constructor;
  // A state may refer to itself.
  if (!isAlike || depth > 20) return { path, one, other };
  const [ours, theirs] = [partsOf(one), partsOf(other)];
  for (const name of new Set([...ours.keys(), ...theirs.keys()])) {
    if (isDeepStrictEqual(ours.get(name), theirs.get(name))) continue;
    const step = typeof name === 'string' ? name : shown(name);
    return narrowed(path ? `${path}.${step}` : step, ours.get(name), theirs.get(name), depth + 1);
  }
  return { path, one, other };
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function partsOf(value: object): Map<unknown, unknown> {
  return value instanceof Map ? value : new Map(Object.entries(value));
}

function shown(value: unknown): string {
  return inspect(value, { breakLength: Infinity, maxArrayLength: 10, maxStringLength: 120 });
}

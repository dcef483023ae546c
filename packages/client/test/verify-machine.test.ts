import { expect, it } from 'vitest';
import { type StateMachine, verifyMachine } from '../src/index.js';

type Command = { add: string } | { remove: string };
const COMMANDS: Command[] = [{ add: 'a' }, { add: 'b' }, { add: 'a' }, { remove: 'a' }];

/** A right machine, whose members `change` may replace. */
function orders(
  change: (state: Map<string, number>) => Partial<StateMachine<Command>> = () => ({}),
) {
  const state = new Map<string, number>();
  return {
    apply(command: Command): unknown {
      if ('remove' in command) return state.delete(command.remove);
      if (state.has(command.add)) throw new Error('taken');
      return state.set(command.add, 1).size;
    },
    snapshot: () => JSON.stringify([...state]),
    restore(bytes: Uint8Array): void {
      state.clear();
      for (const [name, value] of JSON.parse(String(bytes))) state.set(name, value);
    },
    ...change(state),
  } as StateMachine<Command>;
}

it('passes a right machine, whose apply may throw', async () => {
  await verifyMachine(() => orders(), COMMANDS);
});

it.each<[string, Parameters<typeof orders>[0], string]>([
  [
    'a Map that is passed to JSON.stringify',
    (state) => ({ snapshot: () => JSON.stringify(state), restore: () => state.clear() }),
    "the answer to command 2, { add: 'b' } differs in result: 2 in the machine that",
  ],
  [
    'the same, if the answers do not show the state',
    (state) => ({
      apply: () => void state.set('a', 1),
      snapshot: () => JSON.stringify(state),
      restore() {},
    }),
    'the snapshot is the same before and after all commands',
  ],
  [
    'an apply that reads the clock',
    (state) => ({ apply: () => void state.set('at', Date.now()) }),
    "the state after command 1, { add: 'a' } differs in snapshot()",
  ],
  [
    'a restore that keeps a part of the old state',
    (state) => ({
      restore: (bytes) => JSON.parse(String(bytes)).map(([name]: [string]) => state.set(name, 1)),
    }),
    'the state after a restore over an older one differs',
  ],
])('names %s', async (_, change, message) => {
  await expect(verifyMachine(() => orders(change), COMMANDS)).rejects.toMatchObject({
    code: 'DLE_COPIES_DIFFER',
    message: expect.stringContaining(message),
  });
});

it('names the field that a snapshot changes', async () => {
  const create = () => ({
    state: { dates: [] as Date[] },
    apply(time: number): void {
      this.state.dates.push(new Date(time));
    },
    snapshot(): string {
      return JSON.stringify(this.state);
    },
    restore(bytes: Uint8Array): void {
      this.state = JSON.parse(String(bytes));
    },
  });
  await expect(verifyMachine(create, [5])).rejects.toThrow('differs in state.dates.0');
  await verifyMachine(create, [5], { read: ({ state }) => state.dates.length });
});

import { DleError } from '@dle/common';
import { describe, expect, it, vi } from 'vitest';
import {
  type MemberState,
  RaftRunner,
  type RaftRunnerComponents,
  type RaftRunnerOptions,
} from '../../src/cluster/raft/raft-runner.js';
import type { Replica } from '../../src/state/replica/replica.js';

const replica = (name: string): Replica => {
  const close = async (): Promise<void> => void events.push(`close ${name}`);
  return { name, close } as unknown as Replica;
};
const nameOf = (one: Replica): string => (one as unknown as { name: string }).name;

let events: string[] = [];

/** A runner that records its states, and when it starts Raft on replicas that only have a name. */
function setUp() {
  events = [];
  const states: MemberState[] = [];
  const entered = (state: MemberState): void => {
    states.push(state);
    events.push(state.name);
  };
  const transport = { onMessage: () => {}, close: async () => {} };
  const runner = new RaftRunner({ transport } as unknown as RaftRunnerComponents, replica('a'), {
    entered,
  } as unknown as RaftRunnerOptions);
  vi.spyOn(runner, 'start').mockImplementation(async () => {
    events.push(`start ${nameOf(runner.replica)}`);
  });
  return { runner, states };
}

describe('a member that replaces its replica', () => {
  it('refuses requests meanwhile, and starts Raft on the new one', async () => {
    const { runner, states } = setUp();
    await runner.replace('repairing', async (old) => {
      expect(nameOf(old)).toBe('a');
      const refusal = expect.objectContaining({ code: 'DLE_UNAVAILABLE', retryable: true });
      expect(states).toEqual([{ name: 'repairing', refusal }]);
      return replica('b');
    });
    expect(events).toEqual(['repairing', 'start b']);
  });

  it('makes several replacements one after the other', async () => {
    const { runner } = setUp();
    const seen: string[] = [];
    const next = (name: string) =>
      runner.replace('reopening', async (old) => {
        seen.push(nameOf(old));
        return replica(name);
      });
    await Promise.all([next('b'), next('c'), next('d')]);
    expect(seen).toEqual(['a', 'b', 'c']);
    expect(events.filter((event) => event.startsWith('start'))).toEqual([
      'start b',
      'start c',
      'start d',
    ]);
  });

  it('closes the new replica if the node closes meanwhile, and does not start Raft on it', async () => {
    const { runner } = setUp();
    let made = (_: Replica): void => {};
    const replaced = runner.replace('reopening', () => new Promise((resolve) => (made = resolve)));
    // `make` is running.
    await Promise.resolve();
    await runner.close();
    const closed = runner.closeReplica();
    const late = runner.replace('repairing', async (old) => old);
    made(replica('b'));
    await expect(replaced).rejects.toMatchObject({ code: 'DLE_ABORTED' });
    await expect(late).rejects.toMatchObject({ code: 'DLE_ABORTED' });
    await closed;
    expect(events).toEqual(['reopening', 'close b']);
  });

  it('has failed until another replacement succeeds', async () => {
    const { runner, states } = setUp();
    const failing = runner.replace('installingSnapshot', async () => {
      throw new DleError('DLE_IO', 'the disk is gone');
    });
    await expect(failing).rejects.toMatchObject({ code: 'DLE_IO' });
    expect(states.at(-1)).toMatchObject({
      name: 'failed',
      error: { code: 'DLE_IO' },
      refusal: { code: 'DLE_UNAVAILABLE' },
    });
    await runner.replace('reopening', async (old) => {
      expect(nameOf(old)).toBe('a');
      return replica('b');
    });
    expect(events).toEqual(['installingSnapshot', 'failed', 'reopening', 'start b']);
  });
});

// @module-tag long

import { DleError, silentLogger } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  CLOSING_STEPS,
  Life,
  type LifeState,
  NEXT_STATES,
  type Parts,
  type StateName,
} from '../../src/node/life.js';
import { fill } from '../support/content.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

const NAMES = Object.keys(NEXT_STATES) as StateName[];
const ENDS: readonly StateName[] = ['removed', 'stopping'];

/** Returns a state without the parts that exist in it. */
function stateOf(name: StateName): LifeState {
  return { name, step: 'closeData', last: { name: 'opening' } } as unknown as LifeState;
}

/** Returns the shortest way from the first state to `name`. */
function wayTo(name: StateName): readonly StateName[] {
  const ways: StateName[][] = [['opening']];
  for (const way of ways) {
    const last = way.at(-1)!;
    if (last === name) return way.slice(1);
    for (const next of [...Object.keys(NEXT_STATES[last]), 'stopping'] as StateName[]) {
      if (!way.includes(next)) ways.push([...way, next]);
    }
  }
  throw new Error(`no way leads to ${name}`);
}

function lifeIn(name: StateName): Life {
  const life = new Life({ logger: silentLogger });
  for (const step of wayTo(name)) life.enter(stateOf(step));
  return life;
}

it.each(NAMES)('from "%s", a node goes only where the table says', (name) => {
  for (const next of NAMES) {
    const life = lifeIn(name);
    expect(life.state.name).toBe(name);
    const isAllowed = next === name || next === 'stopping' || next in NEXT_STATES[name];
    if (isAllowed || ENDS.includes(name)) {
      life.enter(stateOf(next));
      expect(life.state.name).toBe(isAllowed ? next : name);
    } else expect(() => life.enter(stateOf(next))).toThrow(`from "${name}" to "${next}"`);
  }
});

it('a node that was removed or stops keeps what it had', () => {
  const life = new Life({ logger: silentLogger });
  const opened = {} as never;
  life.enter({ name: 'opened', opened });
  life.enter({ name: 'returning', opened, cluster: 'c' });
  const refusal = new DleError('DLE_MEMBER_REMOVED', 'gone');
  life.enter({ name: 'removed', refusal });
  life.enter({ name: 'stopping', step: 'stopRaft', last: life.last });
  life.enter({ name: 'stopping', step: 'closeData', last: life.last });
  expect(life.last.name).toBe('removed');
  expect(life.parts).toMatchObject({ opened, cluster: 'c', refusal });
});

describe('a node of a cluster', () => {
  onVirtualTime();

  let cluster: VirtualCluster;

  afterEach(async () => {
    vi.restoreAllMocks();
    await cluster.close();
  });

  /** Records the states of each node, in the order in which the nodes started. */
  function watchLives(look: (life: Life) => void = () => {}): ReadonlyMap<Life, string[]> {
    const lives = new Map<Life, string[]>();
    const { enter } = Life.prototype;
    vi.spyOn(Life.prototype, 'enter').mockImplementation(function (this: Life, next) {
      const before = this.state.name;
      enter.call(this, next);
      const states = lives.get(this) ?? ['opening'];
      lives.set(this, states);
      const { state } = this;
      if (state.name === 'stopping') states.push(state.step);
      else if (state.name !== before) states.push(state.name);
      look(this);
    });
    return lives;
  }

  it('forms a cluster, leads it, and closes everything in the order of the closing steps', async () => {
    const seen: unknown[] = [];
    const lives = watchLives(({ state, parts }) => {
      if (state.name !== 'stopping') return;
      const { consensus, member } = parts;
      const isStopped = consensus!.raft.stopped !== undefined;
      seen.push([state.step, isStopped ? 'stopped' : 'runs', member!.raftRunner.replica.isClosed]);
    });
    cluster = await VirtualCluster.start(1);
    await cluster.stopNode(1);
    const [states] = [...lives.values()];
    const start = ['opening', 'opened', 'forming', 'starting', 'following', 'leading'];
    expect(states).toEqual([...start, ...CLOSING_STEPS]);
    expect(seen).toEqual([
      ['answerRedisClients', 'runs', false],
      ['handOverLeadership', 'runs', false],
      ['endWaitingRequests', 'runs', false],
      ['finishWrites', 'runs', false],
      ['stopRaft', 'runs', false],
      ['closeServer', 'stopped', false],
      ['endSnapshotsAndRepairs', 'stopped', false],
      ['closeData', 'stopped', false],
      ['closeIdentityFile', 'stopped', true],
      ['closeServices', 'stopped', true],
    ]);
  });

  it('does not start Raft again if it stops while it replaces its data', async () => {
    let member: Parts['member'];
    const raftStopped = Promise.withResolvers<void>();
    watchLives(({ state, parts }) => {
      member = parts.member;
      if (state.name === 'stopping' && state.step === 'closeServer') raftStopped.resolve();
    });
    cluster = await VirtualCluster.start(1);
    const { raftRunner } = member!;
    const started = vi.spyOn(raftRunner, 'start');
    const replaced = raftRunner.replace('reopening', async (old) => {
      void cluster.node(1).close();
      await raftStopped.promise;
      return old;
    });
    await expect(replaced).rejects.toMatchObject({ code: 'DLE_ABORTED' });
    await cluster.stopNode(1);
    expect(started).not.toHaveBeenCalled();
    expect(raftRunner.replica.isClosed).toBe(true);
  });

  it('repairs damage that it finds while it follows, and reopens its data after a failure', async () => {
    cluster = await VirtualCluster.start(3);
    const id = ((await cluster.leader()) % 3) + 1;
    await cluster.stopNode(id);
    const lives = watchLives();
    await cluster.startNode(id);
    await cluster.client.put('key', 'a value that rots'.repeat(50));
    await cluster.converged();
    cluster.damage(id, 'a value that rots');
    await cluster.node(id).internals.store.scrub();
    await world.until('a repair', () => cluster.node(id).status().repair.repaired > 0);
    await cluster.failLog(id);
    const [states] = [...lives.values()];
    await world.until('a node that follows again', () => states!.at(-2) === 'reopening');
    expect(states).toEqual([
      ...['opening', 'opened', 'returning', 'starting', 'following'],
      ...['repairing', 'following', 'halted', 'reopening', 'following'],
    ]);
  });

  it('installs a snapshot if it lacks log entries, and ends when it is removed', async () => {
    const sizes = { segmentSize: 64 * 1024, logRetentionBytes: 64 * 1024 };
    cluster = await VirtualCluster.start(3, { ...sizes, maxLogBytes: 512 * 1024 });
    const leader = await cluster.leader();
    const id = (leader % 3) + 1;
    await cluster.stopNode(id);
    const { applied } = cluster.node(leader).status();
    await world.until('a log that is purged', async () => {
      await fill(cluster.client, 200);
      return cluster.node(leader).status().firstIndex > applied;
    });
    const lives = watchLives();
    await cluster.startNode(id);
    await cluster.converged();
    const [states] = [...lives.values()];
    await cluster.client.removeMember(id);
    await world.until('a removed node', () => states!.at(-1) === 'removed');
    // The leader may purge its log again, and then sends another snapshot.
    expect(states!.slice(0, 7)).toEqual([
      ...['opening', 'opened', 'returning', 'starting', 'following'],
      ...['installingSnapshot', 'following'],
    ]);
  });

  it('waits for the other members if its data is damaged when it starts', async () => {
    cluster = await VirtualCluster.start(3);
    await cluster.client.put('key', 'a value that rots'.repeat(50));
    await cluster.converged();
    for (const id of [1, 2, 3]) await cluster.stopNode(id);
    cluster.damage(2, 'a value that rots');
    const lives = watchLives();
    await cluster.startNode(2);
    const [states] = [...lives.values()];
    expect(states).toEqual(['opening', 'waitingForRepair']);
    await Promise.all([1, 3].map((id) => cluster.startNode(id)));
    await world.until('a repair', () => cluster.node(2).status().repair.repaired > 0);
    const start = ['opened', 'returning', 'starting', 'following'];
    expect(states).toEqual(['opening', 'waitingForRepair', ...start]);
  });
});

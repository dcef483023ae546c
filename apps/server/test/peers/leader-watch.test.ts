import { silentLogger } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import type { Message } from '@dle/raft';
import { describe, expect, it } from 'vitest';
import { Histogram } from '../../src/base/metrics/instruments.js';
import { DelayMeter } from '../../src/cluster/health/delay-meter.js';
import { Ticks } from '../../src/cluster/health/ticks.js';
import { LeaderWatch } from '../../src/cluster/peers/leader-watch.js';
import type { PeerReport } from '../../src/cluster/peers/probe.js';

/** Node 1 of three, with the default election timeout. The test plays its Raft messages. */
function watching() {
  const clock = new ManualClock();
  const flushes = new Histogram();
  const warnings: string[] = [];
  const notes: string[] = [];
  const logger = {
    ...silentLogger,
    warn: (_: object, message: string) => void warnings.push(message),
    info: (_: object, message: string) => void notes.push(message),
  };
  const peers = [2, 3].map((id) => ({
    member: { id, instance: `i${id}`, address: `n${id}:1` },
    report: { usualRoundTripMs: 1, electionTimeoutMs: 500 } as PeerReport,
    isAnswering: true,
    isSilent: false,
  }));
  const meter = new DelayMeter({ patientClock: { heldUpMs: 0 }, cpuMs: () => 0 }, 1_000);
  const watch = new LeaderWatch(
    { clock, logger, longestDelays: () => meter.longest, peers: () => peers },
    { self: 1, electionTimeoutMs: 500 },
  );
  new Ticks({ clock, busy: { blockedMs: 0 }, metrics: { flushes } }, 125).listen((tick) => {
    meter.tick(tick, undefined);
    watch.review(tick.now);
  });
  const note = (message: object): void => watch.note(message as Message);
  let term = 0;
  const lead = (ms: number): void => {
    note({ type: 'heartbeat', from: 2, term: ++term });
    clock.pass(ms);
  };
  const campaign = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += 750) {
      note({ type: 'preVoteRequest', from: 1 });
      clock.pass(750);
    }
  };
  const loseLeaders = (): void => {
    for (let round = 0; round < 4; round++) lead(5_000);
  };
  const set = (fields: object): void => {
    for (const peer of peers) Object.assign(peer, fields);
  };
  return { clock, flushes, warnings, notes, watch, note, lead, campaign, loseLeaders, set };
}

type Watching = ReturnType<typeof watching>;

const CAUSES: readonly (readonly [string, (node: Watching) => void])[] = [
  ['a round trip to node 2 takes 600 ms', ({ set }) => set({ report: { usualRoundTripMs: 600 } })],
  ['an fsync at node 1 took about 1000 ms', ({ flushes }) => flushes.observe(900)],
  ['an fsync at node 2 took about 800 ms', ({ set }) => set({ report: { flushMs: 800 } })],
  ['the event loop of node 1 was blocked for 875 ms', ({ clock }) => clock.pause(1_000)],
  [
    'the event loop of node 2 was blocked',
    ({ set }) => set({ report: { pauseMs: 700, flushMs: 150 } }),
  ],
  ['but 100 at node 2', ({ set }) => set({ report: { electionTimeoutMs: 100 } })],
  ['node 2, 3 does not answer in time', ({ set }) => set({ isAnswering: false, isSilent: true })],
  ['look for packet loss', () => {}],
];

describe.each([
  ['gets no leader', (node: Watching) => node.campaign(20_000)],
  ['loses one leader after the other', (node: Watching) => node.loseLeaders()],
])('a node that %s', (_, suffer) => {
  it.each(CAUSES)('warns once: %s', (cause, begin) => {
    const node = watching();
    begin(node);
    suffer(node);
    expect(node.warnings).toEqual([expect.stringContaining(cause)]);
    expect(node.watch.instability).toContain(cause);
    expect(node.watch.instability).toContain('electionTimeoutMs is 500');
  });

  it.each([0, 1])(
    'does not blame the disk for a flush that ends %i ticks after a pause',
    (ticks) => {
      const node = watching();
      if (ticks === 0) node.flushes.observe(9_000);
      node.clock.pause(9_000);
      if (ticks === 1) node.flushes.observe(9_000);
      suffer(node);
      expect(node.warnings).toEqual([expect.stringContaining('the event loop of node 1')]);
    },
  );

  it('says when it is over', () => {
    const node = watching();
    suffer(node);
    node.lead(31_000);
    expect(node.watch.instability).toBeUndefined();
    expect(node.notes).toEqual([expect.stringMatching(/^over after/)]);
  });
});

describe('a node with long round trips does not warn', () => {
  const quietly = (play: (node: Watching) => void) => () => {
    const node = watching();
    node.set({ report: { usualRoundTripMs: 200 } });
    node.lead(5_000);
    play(node);
    node.lead(5_000);
    expect(node.warnings).toEqual([]);
  };

  it(
    'after leaders have crashed',
    quietly(({ watch, campaign, lead }) => {
      for (let round = 0; round < 10; round++) {
        watch.explain();
        campaign(1_500);
        lead(3_000);
      }
    }),
  );

  it(
    'after transfers of leadership',
    quietly(({ note, lead }) => {
      for (let round = 0; round < 10; round++) {
        note({ type: 'voteRequest', transfer: true });
        lead(3_000);
      }
    }),
  );

  it(
    'after a leader has hung now and then',
    quietly(({ campaign, lead }) => {
      for (let round = 0; round < 10; round++) {
        campaign(1_500);
        lead(40_000);
      }
    }),
  );

  it(
    'while the other nodes are down, or when they return',
    quietly(({ set, campaign }) => {
      set({ isAnswering: false });
      campaign(60_000);
      set({ isAnswering: true });
      campaign(2_000);
    }),
  );
});

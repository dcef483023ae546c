import { describe, expect, it } from 'vitest';
import { Player } from '../src/player.js';
import { LAST_MS, parseActions } from '../src/run/plan.js';
import { Run } from '../src/run/run.js';
import { STORIES } from '../src/stories/stories.js';

const FRAME_MS = 16;

function openStory(number: number): Player {
  const story = STORIES[number - 1]!;
  return new Player({ story, plan: story.plan });
}

/** Plays until the player stops by itself. */
function playOn(player: Player): void {
  player.play();
  for (let frames = 0; player.isPlaying && frames < 100_000; frames++) player.advance(FRAME_MS);
  expect(player.isPlaying).toBe(false);
}

describe('a player', () => {
  it('opens the first story with a leader, and asks the reader to stop it', () => {
    const player = openStory(1);
    expect(player.view.nodes.map(({ role }) => role)).toContain('leader');
    expect(player.beat?.press).toBe('Stop the leader');
    player.skip();
    expect(player.view.nodes[1]!.isUp).toBe(false);
    expect(player.beat?.ask?.text).toBe('Who leads next?');
    expect(player.isPlaying).toBe(false);
  });

  it('asks who leads next when the timers show it, and corrects a wrong answer', () => {
    const player = openStory(1);
    player.skip();
    const { nodes, messages } = player.view;
    expect(messages).toEqual([]);
    const [first] = nodes.filter(({ isUp }) => isUp).sort((a, b) => a.deadline - b.deadline);
    expect(player.beat?.ask?.right).toBe(`Node ${first!.id}`);
    player.answer('Node 1');
    expect(player.guess).toBe('You said: Node 1. The answer is: Node 3.');
  });

  it('stops at questions and at the end, and says whether the reader was right', () => {
    const player = openStory(1);
    player.skip();
    player.answer('Node 3');
    playOn(player);
    expect(player.isOver).toBe(true);
    expect(player.guess).toBe('You were right.');
  });

  it.each(STORIES.map((_, position) => position + 1))(
    'shows the same after back and next, at every change of story %i',
    (number) => {
      const player = openStory(number);
      player.to(0);
      while (!player.isOver) {
        player.next();
        const { view, fingerprint } = player;
        player.back();
        expect(player.view.event).toBeLessThan(view.event);
        player.next();
        expect(player.view).toEqual(view);
        expect(player.fingerprint).toBe(fingerprint);
      }
    },
  );

  it('replays the longest run quickly, because it has few events', () => {
    const voters = 5;
    const writes = Array.from({ length: 100 }, (_, count) => `${500 + count * 500}.write`);
    const plan = { voters, seed: 1, actions: parseActions(writes.join(','), voters) };
    const run = new Run(plan).until(Number.POSITIVE_INFINITY);
    expect(run.now).toBeGreaterThanOrEqual(LAST_MS);
    expect(run.event).toBeLessThan(50_000);
    expect(run.next()).toBe(false);
  });

  it('ends after a minute, however often the reader presses Next', () => {
    const player = openStory(1);
    player.toTime(LAST_MS - 500);
    for (let press = 0; press < 3; press++) player.next();
    expect(player.clock).toBe(LAST_MS);
  });

  it('continues where it was after a long time in a hidden tab', () => {
    const player = openStory(1);
    const before = player.clock;
    player.play();
    player.advance(600_000);
    expect(player.clock - before).toBeLessThan(3);
  });

  it('keeps everything before an action of the reader as it was', () => {
    const player = openStory(3);
    player.next();
    const { view, fingerprint } = player;
    player.act('stop', 5);
    expect(player.beat).toBeUndefined();
    expect(player.view.nodes[4]!.isUp).toBe(false);
    player.to(view.event);
    expect(player.view).toEqual(view);
    expect(player.fingerprint).toBe(fingerprint);
  });

  it('returns to the story that the reader has changed', () => {
    const player = openStory(3);
    const { view, beat } = player;
    player.act('stop', 5);
    player.back();
    player.act('stop', 4);
    player.return();
    player.return();
    expect(player.view).toEqual(view);
    expect(player.beat).toBe(beat);
    expect(player.canReturn).toBe(false);
  });
});

describe('a run', () => {
  it('keeps the delays between all other nodes when a client writes to node 2', () => {
    const delays = (actions: string) => {
      const run = new Run({ voters: 5, seed: 2, actions: parseActions(actions, 5) });
      const seen = new Map<string, Map<number, number>>();
      while (run.now < 2_000 && run.next()) {
        for (const { id, from, to, sentAt, arrivesAt } of run.view().messages) {
          const link = seen.get(`${from}-${to}`) ?? new Map();
          seen.set(`${from}-${to}`, link.set(id, arrivesAt - sentAt));
        }
      }
      return new Map([...seen].map(([link, times]) => [link, [...times.values()]]));
    };
    // After node 2, another node leads.
    const [without, written] = [delays('500.stop.2'), delays('400.write.2,500.stop.2')];
    let compared = 0;
    for (const [link, times] of without) {
      const others = written.get(link) ?? [];
      const count = Math.min(times.length, others.length);
      expect(others.slice(0, count), link).toEqual(times.slice(0, count));
      if (!link.includes('2')) compared += count;
    }
    expect(compared).toBeGreaterThan(20);
  });

  it('stops when a rule of Raft is broken', () => {
    // Two different entries of one term, which no cluster of working nodes can have.
    const actions = parseActions('0.cut.1', 3);
    const plan = { voters: 3, seed: 3, logs: { 1: [2] }, term: 2, actions };
    const run = new Run(plan).until(1_000);
    expect(run.broken).toMatch(/entry 2@2/);
    expect(run.next()).toBe(false);
  });
});

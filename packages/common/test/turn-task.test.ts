import { expect, it } from 'vitest';
import { systemClock, systemClockWith } from '../src/clock.js';
import { endOfTurn } from '../src/sleep.js';
import { TurnTask } from '../src/turn-task.js';

function eventLoop() {
  const deferred: (() => void)[] = [];
  const clock = { ...systemClock, defer: (callback: () => void) => void deferred.push(callback) };
  const ran: string[] = [];
  const task = (name: string, then = () => {}): TurnTask =>
    new TurnTask(clock, () => {
      ran.push(name);
      then();
    });
  const turn = (): string[] => {
    expect(deferred).toHaveLength(1);
    deferred.pop()!();
    return ran.splice(0);
  };
  return { deferred, task, turn };
}

it('runs a chain of tasks in one callback, each once, in the order of scheduling', () => {
  const { deferred, task, turn } = eventLoop();
  const write = task('write');
  const merge = task('merge', () => write.schedule());
  merge.schedule();
  task('reply').schedule();
  merge.schedule();
  expect(turn()).toEqual(['merge', 'reply', 'write']);
  expect(deferred).toEqual([]);
});

it('lets the event loop turn between tasks that schedule each other for ever', () => {
  const { task, turn } = eventLoop();
  const ping: TurnTask = task('ping', () => pong.schedule());
  const pong = task('pong', () => ping.schedule());
  ping.schedule();
  for (let round = 0; round < 3; round++) expect(turn()).toEqual(['ping', 'pong']);
});

it('skips a task whose work was done early, and runs it once if it is scheduled again', () => {
  const { deferred, task, turn } = eventLoop();
  const [done, again] = [task('done'), task('again')];
  for (const one of [done, again]) {
    one.schedule();
    one.isScheduled = false;
  }
  again.schedule();
  expect(turn()).toEqual(['again']);
  expect(deferred).toEqual([]);
});

it('loses no task behind one that throws', () => {
  const { task, turn } = eventLoop();
  task('broken', () => JSON.parse('{')).schedule();
  task('write').schedule();
  expect(turn).toThrow(SyntaxError);
  expect(turn()).toEqual(['broken', 'write']);
});

it('shares the turn among the variants of the real clock', async () => {
  let runs = 0;
  const second = new TurnTask(systemClockWith(systemClock.now), () => runs++);
  new TurnTask(systemClock, () => second.schedule()).schedule();
  await endOfTurn(systemClock);
  expect(runs).toBe(1);
});

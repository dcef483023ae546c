import { DleError } from '@dle/common';
import { describe, expect, it } from 'vitest';
import type { Proposal } from '../../src/driver/ports.js';
import { ProposalQueue } from '../../src/driver/proposal-queue.js';
import { recordResults } from './settled-calls.js';

describe('ProposalQueue', () => {
  it('answers each proposal once, in log order', () => {
    const queue = new ProposalQueue({ maxBytes: 1_000 });
    const { settled, settle } = recordResults();
    for (const name of ['a', 'b', 'c']) queue.push({ bytes: 10 }, settle(name));
    queue.take();
    queue.accepted(5, 0);
    queue.applied(6);
    expect(settled).toEqual({ a: 5, b: 6 });
    queue.applied(9);
    expect(settled).toEqual({ a: 5, b: 6, c: 7 });
    expect(queue.bytes).toBe(0);
  });

  it('fails proposals in the log with DLE_OUTCOME_UNKNOWN after a loss of leadership', () => {
    const queue = new ProposalQueue({ maxBytes: 1_000 });
    const { settled, settle } = recordResults();
    queue.push({ bytes: 10 }, settle('in the log'));
    queue.take();
    queue.accepted(1, 0);
    queue.push({ bytes: 10 }, settle('queued'));
    queue.lostLeadership(0);
    expect(settled).toEqual({ 'in the log': 'DLE_OUTCOME_UNKNOWN' });
    queue.take();
    queue.refused(new DleError('DLE_NOT_LEADER', 'no'));
    expect(settled).toMatchObject({ queued: 'DLE_NOT_LEADER' });
    expect(queue.bytes).toBe(0);
  });

  it('refuses proposals above the limit, but accepts a single large one', () => {
    const queue = new ProposalQueue({ maxBytes: 100 });
    const { settle } = recordResults();
    expect(queue.push({ bytes: 500 }, settle('large'))).toBeUndefined();
    expect(queue.push({ bytes: 1 }, settle('more'))).toMatchObject({
      code: 'DLE_OVERLOADED',
      retryable: true,
      effect: 'none',
    });
  });

  it('limits the size of batches', () => {
    const queue = new ProposalQueue({ maxBytes: Number.POSITIVE_INFINITY });
    for (let i = 0; i < 5_000; i++) queue.push({ bytes: 1 }, () => {});
    expect(queue.take().proposals.length).toBe(4_096);
    expect(queue.take().proposals.length).toBe(904);
    for (let i = 0; i < 3; i++) queue.push({ bytes: 3 * 1024 ** 2 }, () => {});
    expect(queue.take().proposals.length).toBe(1);
  });
});

describe('ProposalQueue on a full disk', () => {
  it('separates proposals that free space from others, and keeps their order', () => {
    const queue = new ProposalQueue<Proposal>({ maxBytes: 1_000 });
    for (const givesBack of [false, false, true, true, false]) {
      queue.push({ bytes: 10, ...(givesBack && { givesBack }) }, () => {});
    }
    const batches: number[] = [];
    while (queue.queued > 0) batches.push(queue.take(true).proposals.length);
    expect(batches).toEqual([2, 2, 1]);
    expect(queue.bytes).toBe(0);
  });
});

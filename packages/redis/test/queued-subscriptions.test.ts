import { systemClock } from '@dle/common';
import { describe, expect, it } from 'vitest';
import { QueuedSubscriptions } from '../src/port/pubsub/queued-subscriptions.js';
import { RequestParser } from '../src/protocol/request-parser.js';

const resp = (...words: string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

/** Whether a publisher has to wait at some time while the chunks arrive behind a write that runs. */
function causesWait(chunks: Iterable<string>): boolean {
  const all = new Set<QueuedSubscriptions>();
  const parser = new RequestParser();
  const subscriber = new QueuedSubscriptions(all, parser, systemClock);
  const publisher = new QueuedSubscriptions(all, new RequestParser(), systemClock);
  parser.push(Buffer.from(resp('SET', 'k', '1')));
  parser.next();
  let waits = false;
  for (const chunk of chunks) {
    parser.push(Buffer.from(chunk));
    subscriber.update(true, false);
    waits ||= publisher.ofOthers() !== undefined;
  }
  subscriber.update(false, false);
  expect(all.size).toBe(0);
  return waits;
}

describe('a publisher', () => {
  it.each([
    [true, resp('SUBSCRIBE', 'a')],
    [true, resp('GET', 'k') + resp('PunSubscribe')],
    [true, 'ssubscribe a\r\n'],
    [true, 'GET k\nPSUBSCRIBE a*\n'],
    [false, resp('HSET', 'event', 'type', 'subscribe')],
    [false, resp('SET', 'mail', 'click to unsubscribe here')],
  ])('waits (%s) for %j, however its bytes arrive', (waits, text) => {
    expect(causesWait([text])).toBe(waits);
    expect(causesWait(text)).toBe(waits);
  });
});

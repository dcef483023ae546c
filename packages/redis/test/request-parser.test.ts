import { rounds } from '@dle/common/test-support';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Command } from '../src/index.js';
import { RequestParser } from '../src/protocol/request-parser.js';

const WORD = fc.uint8Array({ maxLength: 40 });
const COMMAND = fc.array(WORD, { minLength: 1, maxLength: 5 });

function encode(words: readonly Uint8Array[]): Buffer {
  const parts = words.flatMap((word) => [`$${word.length}\r\n`, word, '\r\n']);
  return Buffer.concat([`*${words.length}\r\n`, ...parts].map((part) => Buffer.from(part)));
}

/** Returns the commands and the protocol error, if there is one. */
function parse(chunks: readonly Buffer[]): unknown[] {
  const parser = new RequestParser();
  parser.isTrusted = true;
  const found: unknown[] = [];
  const take = (): Command | undefined => {
    const words = parser.next();
    if (words !== undefined) found.push(words.map((word) => Buffer.from(word).toString('latin1')));
    return words;
  };
  try {
    for (const chunk of chunks) {
      parser.push(chunk);
      while (take() !== undefined);
    }
  } catch (error) {
    found.push(String(error));
  }
  return found;
}

function cut(bytes: Buffer, places: readonly number[]): Buffer[] {
  const sorted = [0, ...places.map((place) => place % (bytes.length + 1)), bytes.length];
  sorted.sort((a, b) => a - b);
  return sorted.slice(1).map((end, at) => bytes.subarray(sorted[at], end));
}

test('commands that arrive in pieces are the same commands', async () => {
  await fc.assert(
    fc.property(fc.array(COMMAND), fc.array(fc.nat(2_000)), (commands, places) => {
      const bytes = Buffer.concat(commands.map(encode));
      const expected = commands.map((words) =>
        words.map((word) => Buffer.from(word).toString('latin1')),
      );
      expect(parse([bytes])).toEqual(expected);
      expect(parse(cut(bytes, places))).toEqual(expected);
    }),
    { numRuns: rounds(300) },
  );
});

test('damaged commands in pieces give the same commands and the same error', async () => {
  const piece = fc.constantFrom(
    '*',
    '$',
    '\r\n',
    '\n',
    ' ',
    '"',
    "'",
    '\\',
    '0',
    '1',
    '-',
    'a',
    '3',
  );
  await fc.assert(
    fc.property(fc.array(piece), fc.array(fc.nat(2_000)), (pieces, places) => {
      const bytes = Buffer.from(pieces.join(''));
      expect(parse(cut(bytes, places))).toEqual(parse([bytes]));
    }),
    { numRuns: rounds(1_000) },
  );
});

test('a command that is too large is dropped, and the next one is found', () => {
  const parser = new RequestParser();
  parser.isTrusted = true;
  const large = encode([Buffer.from('RPUSH'), Buffer.from('k'), Buffer.alloc(9 * 1024 * 1024)]);
  for (let at = 0; at < large.length; at += 65_536) {
    expect(parser.next()).toBeUndefined();
    parser.push(large.subarray(at, at + 65_536));
    expect(parser.waitingBytes).toBeLessThan(200_000);
  }
  parser.push(encode([Buffer.from('PING')]));
  expect(parser.next()).toHaveProperty('isOversized', true);
  expect(parser.next()?.map(String)).toEqual(['PING']);
});

test('long words stay whole although the socket reuses each chunk that the parser copies', async () => {
  const lengths = fc.array(fc.oneof(fc.nat(20), fc.nat(300_000)), { minLength: 1, maxLength: 3 });
  const commands = fc.array(lengths, { maxLength: 3 });
  await fc.assert(
    fc.property(commands, fc.integer({ min: 1_000, max: 70_000 }), (shapes, size) => {
      const sent = Buffer.concat(
        shapes.map((shape) => encode(shape.map((length) => Buffer.alloc(length, `${length},`)))),
      );
      const parser = new RequestParser();
      parser.isTrusted = true;
      const found: Command[] = [];
      for (let at = 0; at < sent.length; at += size) {
        const [chunk, isLent] = [Buffer.from(sent.subarray(at, at + size)), parser.copiesChunk];
        parser.push(chunk);
        if (isLent) chunk.fill(0);
        for (let words = parser.next(); words; words = parser.next()) found.push(words);
      }
      expect(Buffer.concat(found.map(encode)).equals(sent)).toBe(true);
      expect([parser.position, parser.bytes]).toEqual([sent.length, 0]);
    }),
  );
});

test('a long word gets its memory only after a part has arrived, and can still be dropped', () => {
  const sent = Buffer.concat([encode([Buffer.alloc(200_000)]), encode([Buffer.from('next')])]);
  const parser = new RequestParser();
  parser.isTrusted = true;
  const [first, second, rest] = cut(sent, [1_000, 20_000]);
  parser.push(first!);
  expect([parser.next(), parser.copiesChunk]).toEqual([undefined, false]);
  parser.push(second!);
  expect([parser.next(), parser.copiesChunk]).toEqual([undefined, true]);
  expect([parser.drop(), parser.copiesChunk, parser.bytes]).toEqual([true, false, 0]);
  parser.push(rest!);
  expect([parser.next()?.length, `${parser.next()}`]).toEqual([0, 'next']);
});

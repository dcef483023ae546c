import { latin1 } from '@dle/common/internal';
import type { Step } from '../src/backend.js';
import { contentOf, splitArray } from '../src/protocol/split-array.js';
import { MemoryKeyspace } from '../src/testing/memory-keyspace.js';

export type Reply = string | Reply[];

export function decode(reply: Uint8Array): Reply {
  const items = splitArray(reply);
  if (Array.isArray(items)) return items.map(decode);
  return /^\$\d/.test(latin1(reply.subarray(0, 2)))
    ? latin1(contentOf(reply))
    : latin1(reply).slice(1, -2);
}

class BudgetedKeyspace extends MemoryKeyspace {
  budget = Number.POSITIVE_INFINITY;

  override spend(work: number): void {
    this.budget -= work;
    if (this.budget < 0) throw new Error('out of time');
  }
}

/** Several lines, with `|` between them, are a transaction. `more` are further words of the last. */
export function stepOf(line: string, more: readonly string[] = []): Step {
  const lines = line.split('|').map((one) => one.split(' '));
  lines.push([...lines.pop()!, ...more]);
  const commands = lines.map((words) => words.map((word) => Buffer.from(word, 'latin1')));
  return { commands, isTransaction: lines.length > 1, watches: [] };
}

/** Runs commands on a keyspace in memory, without a port. */
export class Store {
  now = 1_000;
  readonly keyspace: BudgetedKeyspace;

  constructor(pageBytes: number = 512) {
    this.keyspace = new BudgetedKeyspace(
      () => this.now,
      () => {},
      pageBytes,
    );
  }

  run(line: string, more: readonly string[] = []): Reply {
    return decode(this.keyspace.run(stepOf(line, more), 2));
  }

  /** Sends the command with the words of `size` members. */
  fill(line: string, size: number, wordsOf: (at: number) => string[] = (at) => [`m${at}`]): this {
    for (let first = 0; first < size; first += 10_000) {
      const length = Math.min(size - first, 10_000);
      this.run(line, Array.from({ length }, (_, at) => wordsOf(first + at)).flat());
    }
    return this;
  }
}

import type { Costs } from './contestant.js';

/** The costs of one operation, and the operations in a second. */
export type Figures = Costs & { readonly rate: number };

/** What one build has used in several consecutive rounds. */
export type Block = Costs & { readonly operations: number; readonly elapsedMs: number };

/**
 * Returns the figures of two builds from their blocks of one row. Sealing a full segment costs as
 * much as many rounds, and happens at a different moment in each build. So the blocks are sorted by
 * the ratio between the builds, and the CPU times, except `total`, come from the middle half.
 */
export function figuresOf(blocks: readonly (readonly Block[])[]): Figures[] {
  const ratioOf = (pair: readonly Block[]): number => pair[0]!.all / pair[1]!.all;
  const quarter = Math.floor(blocks.length / 4);
  const sorted = blocks.toSorted((one, other) => ratioOf(one) - ratioOf(other));
  const middle = sorted.slice(quarter, blocks.length - quarter);
  return [0, 1].map((build) => {
    const sum = (some: typeof blocks, field: keyof Block): number =>
      some.reduce((total, pair) => total + pair[build]![field], 0);
    const each = (some: typeof blocks, field: keyof Block): number =>
      sum(some, field) / sum(some, 'operations');
    return {
      client: each(middle, 'client'),
      leader: each(middle, 'leader'),
      follower: each(middle, 'follower'),
      all: each(middle, 'all'),
      total: each(blocks, 'total'),
      bytes: each(blocks, 'bytes'),
      rate: 1_000 / each(blocks, 'elapsedMs'),
    };
  });
}

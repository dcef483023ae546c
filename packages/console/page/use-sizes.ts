import type { SizesView, SizeView } from '@dle/console/internal';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ask } from './node';
import { onAskAgain } from './use-answer';

/**
 * Counting reads the values, so it pauses after this many keys or bytes, until the user asks for
 * the rest.
 */
const FREE_KEYS = 200_000;
const FREE_BYTES = 128_000_000;

/** The folders that share a request have at most this many characters in its address. */
const MAX_SHARED_LENGTH = 4_000;

export interface Sizes {
  /** The size of each folder. If a size has `last`, its count is not finished. */
  readonly sizes: ReadonlyMap<string, SizeView>;
  /** When the count began. */
  readonly at: Date;
  readonly isCounting: boolean;
  readonly problem: Error | undefined;
  /** Finishes the count, or starts it again if it is finished. */
  readonly count: () => void;
  readonly stop: () => void;
}

/** Counts the keys of folders, one request at a time. Small folders share a request, and large ones take turns. */
export function useSizes(folders: readonly string[], first: 'some' | 'all'): Sizes {
  const sizes = useRef(new Map<string, SizeView>()).current;
  const [mode, setMode] = useState<'some' | 'all' | 'stopped'>(first);
  const [at, setAt] = useState(() => new Date());
  const [steps, setSteps] = useState(0);
  const [problem, setProblem] = useState<Error>();
  const known = folders.flatMap((folder) => sizes.get(folder) ?? []);
  const sum = (field: 'keys' | 'bytes'): number => known.reduce((all, one) => all + one[field], 0);
  const isFree = sum('keys') < FREE_KEYS && sum('bytes') < FREE_BYTES;
  const [open] = folders
    .filter((folder) => sizes.get(folder)?.last !== undefined)
    .sort((one, other) => sizes.get(one)!.bytes - sizes.get(other)!.bytes);
  const unfinished = folders.find((folder) => !sizes.has(folder)) ?? open;
  const next = mode === 'all' || (mode === 'some' && isFree) ? unfinished : undefined;
  // A plain effect would wait for a frame before each request.
  useLayoutEffect(() => {
    if (next === undefined) return;
    let isOver = false;
    const { keys = 0, bytes = 0, last } = sizes.get(next) ?? {};
    let path = `size?prefix=${next}${last === undefined ? '' : `&after=${last}`}`;
    const others = folders.filter((folder) => folder !== next && !sizes.has(folder));
    for (const other of others) {
      if (path.length + other.length > MAX_SHARED_LENGTH) break;
      path += `&also=${other}`;
    }
    ask<SizesView>(path).then(
      ({ also = [], ...step }) => {
        if (isOver) return;
        for (const [at, size] of also.entries()) sizes.set(others[at]!, size);
        sizes.set(next, { ...step, keys: keys + step.keys, bytes: bytes + step.bytes });
        setSteps((before) => before + 1);
      },
      (thrown: Error) => {
        if (isOver) return;
        setProblem(thrown);
        setMode('stopped');
      },
    );
    return () => {
      isOver = true;
    };
  }, [next, steps]);
  const resume = (next: typeof mode): void => {
    setProblem(undefined);
    setMode(next);
    setSteps((before) => before + 1);
  };
  const restart = (next: typeof mode): void => {
    sizes.clear();
    setAt(new Date());
    resume(next);
  };
  useEffect(() => onAskAgain('size', () => restart(first)), [first]);
  const count = (): void => (unfinished === undefined ? restart : resume)('all');
  const stop = (): void => setMode('stopped');
  return { sizes, at, isCounting: next !== undefined, problem, count, stop };
}

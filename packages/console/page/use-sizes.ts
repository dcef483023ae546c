import type { SizeView } from '@dle/console';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ask } from './node';

/**
 * Counting reads the values, so it pauses after this many keys or bytes, until the user asks for
 * the rest.
 */
const FREE_KEYS = 200_000;
const FREE_BYTES = 128_000_000;

export interface Sizes {
  /** The size of each folder. If a size has `last`, its count is not finished. */
  readonly sizes: ReadonlyMap<string, SizeView>;
  readonly isCounting: boolean;
  readonly problem: Error | undefined;
  /** Finishes the count, or starts it again if it is finished. */
  readonly count: () => void;
  readonly stop: () => void;
}

/** Counts the keys of folders, one request at a time. The folders take turns. */
export function useSizes(folders: readonly string[]): Sizes {
  const sizes = useRef(new Map<string, SizeView>()).current;
  const [mode, setMode] = useState<'some' | 'all' | 'stopped'>('some');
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
  useEffect(() => {
    if (next === undefined) return;
    let isOver = false;
    const { keys = 0, bytes = 0, last } = sizes.get(next) ?? {};
    ask<SizeView>(`size?prefix=${next}${last === undefined ? '' : `&after=${last}`}`).then(
      (step) => {
        if (isOver) return;
        sizes.set(next, { ...step, keys: keys + step.keys, bytes: bytes + step.bytes });
        setSteps(steps + 1);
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
  const count = (): void => {
    if (unfinished === undefined) sizes.clear();
    setProblem(undefined);
    setMode('all');
    setSteps(steps + 1);
  };
  return { sizes, isCounting: next !== undefined, problem, count, stop: () => setMode('stopped') };
}

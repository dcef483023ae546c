import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';

const UNITS = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
  ['s', 1],
] as const;

/** Counts down from the time that the node has named. The time of day of the browser plays no part. */
export function Remaining({
  of,
}: {
  readonly of: { readonly ttlMs?: number | undefined };
}): JSX.Element {
  const endsAt = useMemo(() => performance.now() + (of.ttlMs ?? 0), [of]);
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), 1_000);
    return () => clearInterval(timer);
  }, [of]);
  return <>, expires in {durationText(endsAt - performance.now())}</>;
}

/** Returns the two largest units, such as `9 min 58 s`. */
function durationText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  const at = UNITS.findIndex(([, size]) => seconds >= size);
  const [large, small] = at < 0 ? UNITS.slice(-1) : UNITS.slice(at);
  const first = `${Math.floor(seconds / large![1])} ${large![0]}`;
  return small ? `${first} ${Math.floor((seconds % large![1]) / small[1])} ${small[0]}` : first;
}

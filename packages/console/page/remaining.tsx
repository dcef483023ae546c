import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { durationText } from './format';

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
  return <>{durationText(endsAt - performance.now())}</>;
}

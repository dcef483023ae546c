import type { JSX } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { durationText } from './format';

/**
 * Counts down from the time to live that the node has reported. It does not use the browser's wall
 * clock.
 */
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

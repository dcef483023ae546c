import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

/** How long editing stays allowed before the user has to switch it on again, in milliseconds. */
const ALLOWED_MS = 600_000;

/** The time until which editing is allowed. It applies to all keys and queues. */
let allowedUntil = 0;

export interface Allowed {
  readonly now: boolean;
  readonly allow: () => void;
}

export function forbidEditing(): void {
  allowedUntil = 0;
}

export function useAllowed(): Allowed {
  const [until, setUntil] = useState(allowedUntil);
  useEffect(() => {
    const timer = setTimeout(() => setUntil(0), until - Date.now());
    return () => clearTimeout(timer);
  }, [until]);
  const allow = (): void => {
    allowedUntil = Date.now() + ALLOWED_MS;
    setUntil(allowedUntil);
  };
  return { now: until > Date.now(), allow };
}

export function EditingOff({ allow }: Pick<Allowed, 'allow'>): JSX.Element {
  return (
    <p class="row">
      <span class="quiet">Editing is off.</span>
      <button type="button" onClick={allow}>
        Allow for 10 minutes
      </button>
    </p>
  );
}

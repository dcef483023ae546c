import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

/** How long a person may edit before they have to switch it on again, in milliseconds. */
const ALLOWED_MS = 600_000;

/** The end of the time for editing. All keys and queues share it. */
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

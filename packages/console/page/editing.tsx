import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from './button';

/** How long editing stays allowed before the user has to switch it on again, in milliseconds. */
const ALLOWED_MS = 600_000;

/** The time until which editing is allowed. It applies to all keys and queues. */
let allowedUntil = 0;

export interface Allowed {
  readonly now: boolean;
  readonly toggle: () => void;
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
  const now = until > Date.now();
  const toggle = (): void => {
    allowedUntil = now ? 0 : Date.now() + ALLOWED_MS;
    setUntil(allowedUntil);
  };
  return { now, toggle };
}

export function EditingSwitch({ now, toggle }: Allowed): JSX.Element {
  return (
    <p class="row">
      <span class="quiet">Editing is {now ? 'on' : 'off'}.</span>
      <Button act={toggle}>{now ? 'Turn off' : 'Allow for 10 minutes'}</Button>
    </p>
  );
}

import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

/** How long a success is shown, in milliseconds. */
const SHOWN_MS = 8_000;

export interface Said {
  readonly text: string;
  readonly isFailure?: boolean;
}

/**
 * Says what a change has done, at the bottom of the window. It goes with the next gesture, so that
 * it hides nothing that the user moves to. A success also goes by itself.
 */
export function Outcome({ said }: { readonly said: Said | undefined }): JSX.Element {
  const [gone, setGone] = useState<Said>();
  useEffect(() => {
    const hide = (): void => setGone(said);
    const timer = said?.isFailure ? undefined : setTimeout(hide, SHOWN_MS);
    const over = new AbortController();
    for (const type of ['keydown', 'pointerdown'])
      window.addEventListener(type, hide, { signal: over.signal });
    return () => {
      clearTimeout(timer);
      over.abort();
    };
  }, [said]);
  return (
    <p role="status" class="outcome">
      {said === gone ? undefined : said?.text}
    </p>
  );
}

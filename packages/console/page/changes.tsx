import type { KeyChangesView, KeyChangeView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { cellText, keyName } from './bytes';
import { ask } from './node';
import { keysLink } from './place';
import { Trouble } from './trouble';

const EVERY_MS = 1_000;
/** How many changes the page shows. Older ones disappear. */
const SHOWN = 200;

interface ChangesProps {
  /** The part of the request that selects the keys. */
  readonly filter: string;
  readonly begins: string;
}

/** Shows what is being written. After a pause, it continues where it stopped. */
export function Changes({ filter, begins }: ChangesProps): JSX.Element {
  const [isPaused, setPaused] = useState(false);
  const [after, setAfter] = useState<number>();
  const [changes, setChanges] = useState<readonly (KeyChangeView & { at: Date })[]>([]);
  const [hasGap, setGap] = useState(false);
  const [problem, setProblem] = useState<Error>();
  useEffect(() => {
    if (isPaused) return;
    let isOver = false;
    const look = async (): Promise<void> => {
      const since = after === undefined ? '' : `&after=${after}`;
      try {
        const found = await ask<KeyChangesView>(`changes?${filter}${since}`);
        if (isOver) return;
        setProblem(undefined);
        setGap((before) => before || found.hasGap);
        // The log stores no time for a write, so the page shows when it has seen the change.
        const seen = found.changes.map((change) => ({ ...change, at: new Date() }));
        setChanges((before) => [...seen.toReversed(), ...before].slice(0, SHOWN));
        setAfter(found.revision);
      } catch (thrown) {
        if (!isOver) setProblem(thrown as Error);
      }
      // The effect runs again only if `after` changes, so the next poll is scheduled here.
      if (!isOver) timer = setTimeout(look, EVERY_MS);
    };
    let timer = setTimeout(look, after === undefined ? 0 : EVERY_MS);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [isPaused, after, filter]);
  return (
    <section aria-label="Changes">
      <p class="row">
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Continue' : 'Pause'}
        </button>
        <span class="quiet" role="status">
          {isPaused
            ? 'Paused'
            : 'New changes appear here, with the time at which the page saw them.'}
        </span>
      </p>
      <Trouble problem={problem} />
      {hasGap && <p class="quiet">Some changes are left out: there were too many.</p>}
      <ol class="changes">
        {changes.map(({ key, revision, start, bytes = 0, at }) => (
          <li key={`${revision} ${key}`}>
            <time dateTime={at.toISOString()}>{at.toLocaleTimeString()}</time>{' '}
            <a href={keysLink({ begins, key })} data-item>
              {keyName(key)}
            </a>{' '}
            {start === undefined ? <em>deleted</em> : cellText({ start, bytes })}
          </li>
        ))}
      </ol>
    </section>
  );
}

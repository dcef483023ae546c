import type { KeysView, KeyView } from '@dle/console';
import type { JSX, TargetedEvent } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { keyName, keyOfText } from './bytes';
import { Changes } from './changes';
import { keysLink, type Place } from './place';
import { Trouble } from './trouble';
import { useAnswer } from './use-answer';
import { Value } from './value';

const REFRESH_MS = 5_000;

/** Which keys are there? What is in them? What is being written? */
export function Keys({ place: { query } }: { readonly place: Place }): JSX.Element {
  const begins = query.get('begins') ?? '';
  const after = query.get('after') ?? undefined;
  const selected = query.get('key') ?? undefined;
  const [isWatching, setWatching] = useState(false);
  const prefix = keyOfText(begins);
  const path = `keys?prefix=${prefix}${after === undefined ? '' : `&after=${after}`}`;
  const { answer, problem } = useAnswer<KeysView>(path, REFRESH_MS);
  const isNew = begins !== '' && after === undefined && answer && answer.keys[0]?.key !== prefix;
  useEffect(() => window.scrollTo(0, 0), [after]);
  const show = (event: TargetedEvent<HTMLFormElement, SubmitEvent>): void => {
    event.preventDefault();
    const typed = `${new FormData(event.currentTarget).get('begins')}`;
    window.location.hash = keysLink({ begins: typed });
  };
  return (
    <div class={selected === undefined ? 'split' : 'split has-value'}>
      <h1 class="unseen">Keys</h1>
      <section class="list" aria-label="Keys">
        <form class="row" onSubmit={show} key={begins}>
          <label>
            Keys that begin with
            <input name="begins" defaultValue={begins} autocomplete="off" spellcheck={false} />
          </label>
          <button type="submit">Show</button>
        </form>
        <p class="row">
          <button type="button" aria-pressed={isWatching} onClick={() => setWatching(!isWatching)}>
            Watch changes
          </button>
          {isNew && <a href={keysLink({ begins, key: prefix })}>Create the key {begins}</a>}
        </p>
        {isWatching ? (
          <Changes key={prefix} prefix={prefix} begins={begins} />
        ) : (
          <>
            <Trouble problem={problem} />
            {answer && (
              <KeyList
                view={answer}
                selected={selected}
                linkTo={(key) => keysLink({ begins, after, key })}
              />
            )}
            <p class="row pages">
              {after !== undefined && <a href={keysLink({ begins })}>First keys</a>}
              {answer?.hasMore && (
                <a href={keysLink({ begins, after: answer.keys.at(-1)?.key })}>Next 100 keys</a>
              )}
            </p>
          </>
        )}
      </section>
      {selected !== undefined && (
        <section class="value" aria-label="Value">
          <a class="back" href={keysLink({ begins, after })}>
            All keys
          </a>
          <Value key={selected} id={selected} />
        </section>
      )}
    </div>
  );
}

interface KeyListProps {
  readonly view: KeysView;
  readonly selected: string | undefined;
  readonly linkTo: (key: string) => string;
}

function KeyList({ view: { keys }, selected, linkTo }: KeyListProps): JSX.Element {
  if (keys.length === 0) return <p>No key begins with this.</p>;
  const row = ({ key }: KeyView): JSX.Element => (
    <li key={key}>
      <a href={linkTo(key)} aria-current={key === selected ? 'true' : undefined}>
        <span>{keyName(key)}</span>
      </a>
    </li>
  );
  return <ul class="keys">{keys.map(row)}</ul>;
}

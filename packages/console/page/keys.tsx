import type { KeysView } from '@dle/console';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { foldersOf, keyName, keyOfText, keyText, prefixText } from './bytes';
import { Changes } from './changes';
import { KeyTable } from './key-table';
import { keysLink, type Place } from './place';
import { Search } from './search';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';
import { Value } from './value';

const REFRESH_MS = 5_000;
/** A search is refreshed seldom, because it may read 100,000 keys each time. */
const SEARCH_REFRESH_MS = 60_000;

/** The Keys screen: browses and searches keys, and shows their sizes, values and changes. */
export function Keys({ place: { query } }: { readonly place: Place }): JSX.Element {
  const begins = query.get('begins') ?? '';
  const after = query.get('after') ?? undefined;
  const selected = query.get('key') ?? undefined;
  const [isWatching, setWatching] = useState(false);
  const [prefix = '', ...parts] = begins.split('*').map(keyOfText);
  const isPattern = parts.length > 0;
  const match = isPattern ? `&match=${parts.join(',')}` : '';
  const path = `keys?tree&prefix=${prefix}${match}${after === undefined ? '' : `&after=${after}`}`;
  const { answer, problem } = useAnswer<KeysView>(path, isPattern ? SEARCH_REFRESH_MS : REFRESH_MS);
  const isFirst = after === undefined && answer !== undefined && !answer.isLimited;
  const isNew = begins !== '' && !isPattern && isFirst && answer.keys[0]?.key !== prefix;
  const last = answer?.last ?? answer?.keys.at(-1)?.key;
  const folders = foldersOf(prefix);
  useEffect(() => window.scrollTo(0, 0), [begins, after]);
  return (
    <div class={selected === undefined ? 'split' : 'split has-value'}>
      <h1 class="unseen">Keys</h1>
      <section class="list" aria-label="Keys">
        <Trail folders={folders} />
        <Search
          label="Prefix or pattern"
          example="orders/ or user:*:cart"
          text={begins}
          linkTo={(text) => keysLink({ begins: text })}
        >
          <button type="button" aria-pressed={isWatching} onClick={() => setWatching(!isWatching)}>
            Watch changes
          </button>
        </Search>
        {isWatching ? (
          <Changes key={prefix} prefix={prefix} begins={begins} />
        ) : (
          <>
            <Trouble problem={problem} />
            {!answer && !problem && <Loading />}
            {answer?.isLimited && <p class="quiet">Your role may read only these prefixes.</p>}
            {answer &&
              (answer.keys.length > 0 || answer.folders?.length ? (
                <KeyTable
                  key={path}
                  view={answer}
                  folder={isPattern ? '' : (folders.at(-1) ?? '')}
                  selected={selected}
                  linkTo={(key) => keysLink({ begins, after, key })}
                />
              ) : (
                <p class="empty">{describeNone(begins, isPattern, answer.hasMore)}</p>
              ))}
            <p class="row pages">
              {after !== undefined && <a href={keysLink({ begins })}>First page</a>}
              {answer?.hasMore && (
                <a href={keysLink({ begins, after: last })}>
                  {isPattern && answer.last
                    ? `Search on after ${keyName(answer.last)}`
                    : 'Next page'}
                </a>
              )}
              {isNew && <a href={keysLink({ begins, key: prefix })}>Create the key {begins}</a>}
            </p>
          </>
        )}
      </section>
      {selected !== undefined && (
        <section class="value card padded" aria-label="Value">
          <a class="back" href={keysLink({ begins, after })}>
            Back to the list
          </a>
          <Value key={selected} id={selected} />
        </section>
      )}
    </div>
  );
}

function describeNone(begins: string, isPattern: boolean, hasMore: boolean): string {
  if (isPattern) return hasMore ? 'No key matches so far.' : 'No key matches this.';
  if (begins !== '') return 'No key begins with this.';
  return 'Database 0 has no keys yet. To create one, type its name and press Show.';
}

/** Breadcrumbs: links to the parent folders. */
function Trail({ folders }: { readonly folders: readonly string[] }): JSX.Element {
  return (
    <nav class="trail" aria-label="Folders">
      <a href={keysLink({})}>Top level</a>
      {folders.map((folder, at) => (
        <a key={folder} href={keysLink({ begins: prefixText(folder) })}>
          {keyText(folder.slice(folders[at - 1]?.length))}
        </a>
      ))}
    </nav>
  );
}

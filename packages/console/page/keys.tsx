import type { KeysView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { foldersOf, keyName, keyOfText, keyText, prefixText } from './bytes';
import { Changes } from './changes';
import { timeText } from './format';
import { KeyTable } from './key-table';
import { ask } from './node';
import { keysLink, type Place } from './place';
import { Search } from './search';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';
import { Value } from './value';

const REFRESH_MS = 5_000;
/** A search is refreshed seldom, because it may read 100,000 keys each time. */
const SEARCH_REFRESH_MS = 60_000;
/** So many rows are sorted by size together. Large values make the pages short. */
const MAX_SORTED_ROWS = 10_000;
const MAX_SORTED_PAGES = 50;

/** The Keys screen: browses and searches keys, and shows their sizes, values and changes. */
export function Keys({ place: { query } }: { readonly place: Place }): JSX.Element {
  const begins = query.get('begins') ?? '';
  const after = query.get('after') ?? undefined;
  const selected = query.get('key') ?? undefined;
  const [isWatching, setWatching] = useState(false);
  const [prefix = '', ...parts] = begins.split('*').map(keyOfText);
  const isPattern = parts.length > 0;
  const match = isPattern ? `&match=${parts.join(',')}` : '';
  const isSorted = query.has('largest') && !isPattern;
  const largest = isSorted ? '' : undefined;
  const pathAfter = (key: string | undefined): string =>
    `keys?tree&prefix=${prefix}${isSorted ? '&sized' : match}${key === undefined ? '' : `&after=${key}`}`;
  const path = pathAfter(after);
  const isCostly = isPattern || isSorted;
  const { answer, at, problem } = useAnswer<KeysView>(
    path,
    isCostly ? SEARCH_REFRESH_MS : REFRESH_MS,
    () => (isSorted ? allRows(pathAfter, after) : ask(path)),
  );
  const value = useRef<HTMLElement>(null);
  useLayoutEffect(() => value.current?.focus(), [selected]);
  const isFirst = after === undefined && answer !== undefined && !answer.isLimited;
  const isNew = begins !== '' && !isCostly && isFirst && answer.keys[0]?.key !== prefix;
  const last = answer?.last ?? answer?.keys.at(-1)?.key;
  const folders = foldersOf(prefix);
  useLayoutEffect(() => window.scrollTo(0, 0), [begins, after]);
  return (
    <div class={selected === undefined ? 'split' : 'split has-value'}>
      <h1 class="unseen">Keys</h1>
      <section class="list" aria-label="Keys" tabIndex={-1}>
        <Trail folders={folders} />
        <Search
          label="Prefix or pattern"
          example="orders/ or user:*:cart"
          text={begins}
          shows={['keys', 'size']}
          linkTo={(text) =>
            keysLink({ begins: text, largest: text === begins ? largest : undefined })
          }
        >
          <button type="button" aria-pressed={isWatching} onClick={() => setWatching(!isWatching)}>
            Watch changes
          </button>
          {!isPattern && !isWatching && (
            <button
              type="button"
              aria-pressed={isSorted}
              onClick={() => {
                window.location.hash = keysLink({ begins, largest: isSorted ? undefined : '' });
              }}
            >
              Largest first
            </button>
          )}
        </Search>
        {isWatching ? (
          <Changes key={begins} filter={`prefix=${prefix}${match}`} begins={begins} />
        ) : (
          <>
            <Trouble problem={problem} />
            {!answer && !problem && <Loading />}
            {isPattern && at && <p class="quiet">This result is from {timeText(at)}.</p>}
            {answer?.isLimited && (
              <p class="quiet">Your role may read only {isPattern ? 'some' : 'these'} prefixes.</p>
            )}
            {answer &&
              (answer.keys.length > 0 || answer.folders?.length ? (
                <KeyTable
                  key={path}
                  view={answer}
                  folder={isPattern ? '' : (folders.at(-1) ?? '')}
                  isSorted={isSorted}
                  selected={selected}
                  linkTo={(key) => keysLink({ begins, after, largest, key })}
                />
              ) : (
                <p class="empty">{describeNone(begins, isPattern, answer.hasMore)}</p>
              ))}
            <p class="row pages">
              {after !== undefined && <a href={keysLink({ begins, largest })}>First page</a>}
              {answer?.hasMore && (
                <a href={keysLink({ begins, after: last, largest })}>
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
        <section ref={value} class="value card padded" aria-label="Value" tabIndex={-1}>
          <a class="back" href={keysLink({ begins, after, largest })}>
            Back to the list
          </a>
          <Value key={selected} id={selected} />
        </section>
      )}
    </div>
  );
}

/** Returns the rows of several pages as one, so that they can be sorted. */
async function allRows(
  pathAfter: (key: string | undefined) => string,
  after: string | undefined,
): Promise<KeysView> {
  let view = await ask<KeysView>(pathAfter(after));
  for (let pages = 1; view.hasMore && pages < MAX_SORTED_PAGES; pages++) {
    const { keys, folders = [], last } = view;
    if (keys.length + folders.length >= MAX_SORTED_ROWS) break;
    const next = await ask<KeysView>(pathAfter(last));
    view = {
      ...next,
      keys: [...keys, ...next.keys],
      folders: [...folders, ...(next.folders ?? [])],
    };
  }
  return view;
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

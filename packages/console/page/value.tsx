import type { ValueView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { bytesOfBase64, fileName, hexDump, indentJson, keyName, textIn } from './bytes';
import { Download } from './cell';
import { Editor } from './editor';
import { sizeText } from './format';
import { Members } from './members';
import { ask } from './node';
import { Remaining } from './remaining';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 2_000;
/**
 * Refreshing the time to live means reading the value again. Large values are refreshed less often,
 * so that the node reads about this many bytes per poll.
 */
const BYTES_PER_REFRESH = 512 * 1024;

type Format = 'JSON' | 'Text' | 'Bytes';

/** Shows the value of a key, and follows its changes. `id` is the key in hexadecimal. */
export function Value({ id }: { readonly id: string }): JSX.Element {
  const path = `value?key=${id}`;
  const skipped = useRef(0);
  const { answer, problem } = useAnswer<ValueView>(path, REFRESH_MS, async (last) => {
    if (last === undefined) return ask<ValueView>(path);
    // The time to live comes only with the value, so a large value is not fetched at every poll.
    const { ttlMs, bytes = 0 } = last.value ?? {};
    const isDue = ttlMs !== undefined && ++skipped.current * BYTES_PER_REFRESH >= bytes;
    const next = await ask<ValueView>(isDue ? path : `${path}&known=${last.revision}`);
    if (!isDue && next.revision === last.revision) return last;
    skipped.current = 0;
    return next;
  });
  const type = answer?.value?.collection;
  return (
    <>
      <h2 class="key">{keyName(id)}</h2>
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {answer && type === undefined && <Content id={id} view={answer} />}
      {type !== undefined && (
        <Members key={type} id={id} type={type}>
          <Facts view={answer!} />
        </Members>
      )}
      {answer && (
        <Editor
          id={id}
          revision={answer.revision}
          text={wholeText(answer)}
          isCollection={type !== undefined}
          isStale={problem !== undefined}
        />
      )}
    </>
  );
}

/**
 * Returns the value if it is text and the page has all of it, and '' for a key that does not exist.
 */
function wholeText({ value }: ValueView): string | undefined {
  if (value === undefined) return '';
  const bytes = bytesOfBase64(value.start);
  return value.bytes > bytes.length ? undefined : textIn(bytes);
}

interface ContentProps {
  readonly id: string;
  readonly view: ValueView;
}

function Facts({ view: { revision, value } }: Pick<ContentProps, 'view'>): JSX.Element {
  return (
    <>
      , revision {revision.toLocaleString('en')}
      {value?.ttlMs !== undefined && (
        <>
          , expires in <Remaining of={value} />
        </>
      )}
    </>
  );
}

function Content({ id, view }: ContentProps): JSX.Element {
  const { value } = view;
  const [wanted, setWanted] = useState<Format>();
  if (value === undefined) return <p>This key does not exist.</p>;
  const bytes = bytesOfBase64(value.start);
  const isCut = value.bytes > bytes.length;
  const text = textIn(bytes, isCut);
  const json = isCut || text === undefined ? undefined : indentJson(text);
  const formats: Partial<Record<Format, string | undefined>> = { JSON: json, Text: text };
  const best = json !== undefined ? 'JSON' : text !== undefined ? 'Text' : 'Bytes';
  const format = wanted !== undefined && (wanted === 'Bytes' || formats[wanted]) ? wanted : best;
  return (
    <>
      <p class="quiet">
        {sizeText(value.bytes)}
        <Facts view={view} />
      </p>
      <div class="row">
        {(['JSON', 'Text', 'Bytes'] as const).map((name) => (
          <button
            key={name}
            type="button"
            aria-pressed={name === format}
            disabled={name !== 'Bytes' && formats[name] === undefined}
            onClick={() => setWanted(name)}
          >
            {name}
          </button>
        ))}
        <Download path={`download?key=${id}`} name={fileName(id)} />
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: people scroll it with the keyboard */}
      <pre tabIndex={0} class={format === 'Bytes' ? undefined : 'wraps'}>
        {formats[format] ?? hexDump(bytes)}
      </pre>
      {isCut && <p>These are the first 64 KB. Download the value to see the rest.</p>}
    </>
  );
}

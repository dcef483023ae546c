import type { ValueView } from '@dle/console';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { bytesOfBase64, hexDump, indentJson, keyName, sizeText, textIn } from './bytes';
import { Editor } from './editor';
import { ask, urlOf } from './node';
import { Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 2_000;

type Format = 'JSON' | 'Text' | 'Bytes';

/** Shows the value of a key, and follows its changes. `id` is the key in hexadecimal. */
export function Value({ id }: { readonly id: string }): JSX.Element {
  const path = `value?key=${id}`;
  const { answer, problem } = useAnswer<ValueView>(path, REFRESH_MS, async (last) => {
    const next = await ask<ValueView>(`${path}&known=${last.revision}`);
    return next.revision === last.revision ? last : next;
  });
  return (
    <>
      <h2 class="key">{keyName(id)}</h2>
      <Trouble problem={problem} />
      {answer && <Content id={id} view={answer} />}
      {answer && <Editor id={id} revision={answer.revision} text={wholeText(answer)} />}
    </>
  );
}

/** Returns the value if it is a text, and the page has all of it. A new key begins empty. */
function wholeText({ value }: ValueView): string | undefined {
  if (value === undefined) return '';
  const bytes = bytesOfBase64(value.start);
  return value.bytes > bytes.length ? undefined : textIn(bytes);
}

interface ContentProps {
  readonly id: string;
  readonly view: ValueView;
}

function Content({ id, view: { revision, value } }: ContentProps): JSX.Element {
  const [wanted, setWanted] = useState<Format>();
  if (value === undefined) return <p>This key does not exist.</p>;
  const bytes = bytesOfBase64(value.start);
  const isCut = value.bytes > bytes.length;
  const text = textIn(bytes, isCut);
  const json = isCut || text === undefined ? undefined : indentJson(text);
  const formats: Partial<Record<Format, string | undefined>> = { JSON: json, Text: text };
  const best = json !== undefined ? 'JSON' : text !== undefined ? 'Text' : 'Bytes';
  const format = wanted !== undefined && (wanted === 'Bytes' || formats[wanted]) ? wanted : best;
  const { expiresAt } = value;
  return (
    <>
      <p class="quiet">
        {sizeText(value.bytes)}, revision {revision.toLocaleString('en')}
        {expiresAt !== undefined && `, expires at ${new Date(expiresAt).toLocaleString()}`}
      </p>
      <p class="row">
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
        <a class="button" href={urlOf(`download?key=${id}`)} download="value">
          Download
        </a>
      </p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: people scroll it with the keyboard */}
      <pre tabIndex={0} class={format === 'Bytes' ? undefined : 'wraps'}>
        {formats[format] ?? hexDump(bytes)}
      </pre>
      {isCut && <p>These are the first 64 KB. Download the value to see the rest.</p>}
    </>
  );
}

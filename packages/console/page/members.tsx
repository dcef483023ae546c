import type { CollectionType, MembersView } from '@dle/console/internal';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from './button';
import { fileName } from './bytes';
import { Cell } from './cell';
import { amountText } from './format';
import { Table } from './table';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 5_000;

export const TYPE_NAMES = {
  string: 'string',
  hash: 'hash',
  list: 'list',
  set: 'set',
  zset: 'sorted set',
  stream: 'stream',
} as const;

const SHAPES: Readonly<Record<CollectionType, { unit: [string, string?]; headings: string[] }>> = {
  hash: { unit: ['field'], headings: ['Field', 'Value'] },
  list: { unit: ['element'], headings: ['#Index', 'Element'] },
  set: { unit: ['member'], headings: ['Member'] },
  zset: { unit: ['member'], headings: ['#Rank', 'Member', '#Score'] },
  stream: { unit: ['entry', 'entries'], headings: ['Id', 'Fields'] },
};

interface MembersProps {
  /** The key in hexadecimal. */
  readonly id: string;
  readonly type: CollectionType;
  /** Further facts about the key. */
  readonly children: ComponentChildren;
}

/** Shows a Redis collection, page by page. */
export function Members({ id, type, children }: MembersProps): JSX.Element {
  /** The start positions of all pages up to the current one, for paging back. */
  const [starts, setStarts] = useState<readonly string[]>([]);
  const page = `key=${id}&from=${starts.at(-1) ?? ''}`;
  const { answer, problem } = useAnswer<MembersView>(`members?${page}`, REFRESH_MS);
  const { unit, headings } = SHAPES[type];
  const rows = answer?.rows.map((cells, row) => {
    const shown = cells.map((cell, column) => (
      <Cell
        key={column}
        cell={cell}
        path={`member?${page}&row=${row}&column=${column}`}
        name={fileName(id)}
      />
    ));
    return type === 'stream' ? entryOf(shown) : shown;
  });
  return (
    <>
      <p class="quiet">
        {TYPE_NAMES[type]}
        {answer && ` of ${amountText(answer.length, ...unit)}`}
        {children}
      </p>
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {rows && (
        <Table label="Members" headings={headings}>
          {rows.map((cells, at) => (
            <tr key={at}>
              {cells.map((cell, column) => (
                <td
                  key={column}
                  class={headings[column]!.startsWith('#') ? 'number tight' : 'data'}
                >
                  {cell}
                </td>
              ))}
            </tr>
          ))}
        </Table>
      )}
      {(starts.length > 0 || answer?.next !== undefined) && (
        <p class="row">
          <Button isOff={starts.length === 0} act={() => setStarts(starts.slice(0, -1))}>
            Previous page
          </Button>
          <Button
            isOff={answer?.next === undefined}
            act={() => setStarts([...starts, answer!.next!])}
          >
            Next page
          </Button>
        </p>
      )}
    </>
  );
}

/** Returns the id of an entry of a stream, and a line for each of its fields. */
function entryOf([id, ...fields]: readonly JSX.Element[]): ComponentChildren[] {
  const lines = fields.flatMap((cell, at) => [at % 2 === 1 ? ': ' : at > 0 && '\n', cell]);
  return [id, lines];
}

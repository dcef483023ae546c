import type { KeysView, KeyView, SizeView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { keyName, prefixText } from './bytes';
import { amountText, durationText, sizeText, timeText } from './format';
import { TYPE_NAMES } from './members';
import { keysLink } from './place';
import { Table } from './table';
import { Trouble } from './trouble';
import { useSizes } from './use-sizes';

/** How many of the largest rows are shown. */
const LARGEST = 100;

interface KeyTableProps {
  readonly view: KeysView;
  /** The prefix that all rows share, in hexadecimal. The rows do not show it. */
  readonly folder: string;
  /** Whether the largest folders and keys come first. */
  readonly isSorted: boolean;
  readonly selected: string | undefined;
  readonly linkTo: (key: string) => string;
}

/** One level of the tree: its folders with their sizes, then its keys. */
export function KeyTable(props: KeyTableProps): JSX.Element {
  const { view, folder, isSorted, selected, linkTo } = props;
  const { keys, folders = [] } = view;
  const { sizes, at, isCounting, problem, count, stop } = useSizes(
    folders,
    isSorted ? 'all' : 'some',
  );
  const measured = folders.map((one) => sizes.get(one));
  const isCounted = measured.every((size) => size !== undefined && size.last === undefined);
  const largest = Math.max(1, ...[...measured, ...keys].map((one) => one?.bytes ?? 0));
  const nameOf = (key: string): string => keyName(key.slice(folder.length) || key);
  const keyRow = ({ key, type, bytes, ttlMs }: KeyView): JSX.Element => (
    <tr key={key} class={key === selected ? 'chosen' : undefined}>
      <td class="title">
        <a href={linkTo(key)} data-item aria-current={key === selected ? 'true' : undefined}>
          {nameOf(key)}
        </a>
      </td>
      <td class="quiet">{type && TYPE_NAMES[type]}</td>
      <td class="number">
        {type !== undefined && type !== 'string' && '≈ '}
        {sizeText(bytes)}
      </td>
      <td class="number quiet">{ttlMs !== undefined && durationText(ttlMs)}</td>
    </tr>
  );
  const folderRow = (one: string): JSX.Element => (
    <tr key={`folder ${one}`}>
      <td class="title">
        <a class="folder" href={keysLink({ begins: prefixText(one) })} data-item>
          {nameOf(one)}
        </a>
      </td>
      <FolderSize size={sizes.get(one)} largest={largest} />
      <td />
    </tr>
  );
  const all = [
    ...folders.map((one, at) => ({ bytes: measured[at]?.bytes ?? 0, show: () => folderRow(one) })),
    ...keys.map((one) => ({ bytes: one.bytes ?? 0, show: () => keyRow(one) })),
  ];
  const rows = isSorted ? all.sort((one, other) => other.bytes - one.bytes).slice(0, LARGEST) : all;
  const compared = [
    folders.length > 0 && amountText(folders.length, 'folder'),
    keys.length > 0 && amountText(keys.length, 'key'),
  ]
    .filter(Boolean)
    .join(' and ');
  return (
    <div class="keys">
      {isSorted && (
        <p class="quiet">
          {isCounted
            ? `The largest of ${view.hasMore ? 'the first ' : ''}${compared}.`
            : `The order is not final: ${sizes.size} of ${amountText(folders.length, 'folder')} are counted, some in part.`}
        </p>
      )}
      <Table label="Folders and keys" headings={['Name', 'Type', '#Size', '#Expires in']}>
        {rows.map(({ show }) => show())}
      </Table>
      <Trouble problem={problem} />
      {folders.length > 0 && (
        <p class="row">
          <button type="button" onClick={isCounting ? stop : count}>
            {isCounting ? 'Stop counting' : isCounted ? 'Count again' : 'Count all'}
          </button>
          <span class="quiet">Folder sizes are from {timeText(at)}.</span>
          {!isCounted && <span class="quiet">≥ marks a folder that is counted only in part.</span>}
        </p>
      )}
    </div>
  );
}

interface FolderSizeProps {
  readonly size: SizeView | undefined;
  /** The size of the largest row, in bytes. */
  readonly largest: number;
}

function FolderSize({ size, largest }: FolderSizeProps): JSX.Element {
  const sign = size?.last === undefined ? '' : '≥ ';
  return (
    <>
      <td class="quiet">{size ? sign + amountText(size.keys, 'key') : 'folder'}</td>
      <td class="number">
        {size && (
          <span class="share" aria-hidden="true">
            <span style={{ width: `${(100 * size.bytes) / largest}%` }} />
          </span>
        )}
        <span class="size">{sign + sizeText(size?.bytes)}</span>
      </td>
    </>
  );
}

import type { ChangeView, ClusterView, MemberView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Figures } from './figures';
import { amountText, countText, durationText, sizeText, timeText, UNKNOWN } from './format';
import { Table } from './table';

const HEADINGS = [
  'Node',
  'Role',
  '#Lag',
  'Version',
  '#Uptime',
  '#Memory',
  '#Data',
  '#Free disk',
  '#Connections',
  'Address',
];

/** The command at the end of a line of `dle status`. */
const COMMAND = /(?:npx )?\bdle (?:up|member) .+$/;

/**
 * The Cluster screen: whether clients can write, advice, the state of each node, and recent
 * changes.
 */
export function Cluster({ view }: { readonly view: ClusterView }): JSX.Element {
  const [summary, ...advice] = view.health;
  const isWhole = view.members.every(({ hasProblem }) => !hasProblem);
  return (
    <>
      <div role="status">
        <h1 class={!view.isWritable ? 'bad' : isWhole ? 'good' : 'weak'}>{summary}</h1>
      </div>
      {advice.map((line) => (
        <Advice key={line} line={line} />
      ))}
      {view.figures && <Figures figures={view.figures} cluster={view} />}
      {!view.isDirectory && <Nodes view={view} />}
    </>
  );
}

function Nodes({ view }: { readonly view: ClusterView }): JSX.Element {
  return (
    <>
      <h2>Nodes</h2>
      <Table label="Nodes" headings={HEADINGS}>
        {view.members.map((member) => (
          <Member key={member.address} member={member} />
        ))}
      </Table>
      <h2>What changed</h2>
      <ol class="changes card padded">
        {view.changes.map((change) => (
          <Change key={`${change.at} ${change.text}`} change={change} />
        ))}
      </ol>
    </>
  );
}

/**
 * Shown while no node answers. It replaces the last status, which may wrongly say that all is well.
 */
export function Silence({ isDirectory }: { readonly isDirectory: boolean }): JSX.Element {
  const why = isDirectory
    ? '"dle console" has ended, or the application that holds the directory is blocked.'
    : 'The nodes are down, or this browser cannot reach them.';
  return (
    <div role="alert">
      <h1 class="bad">No node answers.</h1>
      <p>{why} The page retries by itself.</p>
    </div>
  );
}

function Advice({ line }: { readonly line: string }): JSX.Element {
  const command = COMMAND.exec(line)?.[0];
  if (command === undefined) return <p class="problem">{line}</p>;
  return (
    <p class="problem">
      {line.slice(0, -command.length)}
      <code>{command}</code> <Copy text={command} />
    </p>
  );
}

function Copy({ text }: { readonly text: string }): JSX.Element | null {
  const [isDone, setDone] = useState(false);
  // Browsers offer the clipboard only on localhost or over HTTPS.
  if (navigator.clipboard === undefined) return null;
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setDone(true);
  };
  return (
    <button type="button" onClick={copy}>
      {isDone ? 'Copied' : 'Copy'}
    </button>
  );
}

function Member({ member }: { readonly member: MemberView }): JSX.Element {
  const { id, state, isLeader, hasProblem, address, version, isOutdated } = member;
  const lag = isLeader ? 0 : member.lag;
  const sign = hasProblem ? 'bad' : isLeader ? 'leader' : 'good';
  return (
    <tr>
      <td class="strong">{id ?? UNKNOWN}</td>
      <td>
        <span class={sign}>{state}</span>
      </td>
      <td class={lag ? 'number strong' : 'number'}>
        {lag ? amountText(lag, 'entry', 'entries') : countText(lag)}
      </td>
      <td>
        {version ?? UNKNOWN} {isOutdated && <span class="tag warns">older</span>}
      </td>
      <td class="number">{durationText(member.uptimeMs)}</td>
      <td class="number">{sizeText(member.memoryBytes)}</td>
      <td class="number">{sizeText(member.dataBytes)}</td>
      <td class="number">{sizeText(member.diskFreeBytes)}</td>
      <td class="number">{countText(member.connections)}</td>
      <td class="quiet">{address}</td>
    </tr>
  );
}

function Change({ change: { at, text } }: { readonly change: ChangeView }): JSX.Element {
  return (
    <li>
      <time dateTime={new Date(at).toISOString()}>{timeText(at)}</time> {text}
    </li>
  );
}

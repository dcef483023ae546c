import type { ChangeView, ClusterView, MemberView } from '@dle/console';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

/** The command at the end of a line of `dle status`. */
const COMMAND = /(?:npx )?\bdle (?:up|member) .+$/;

/** Can clients write? What do I type next? Which node is ill? What has changed? */
export function Cluster({ view }: { readonly view: ClusterView }): JSX.Element {
  const [summary, ...advice] = view.health;
  return (
    <>
      <div role="status">
        <h1 class={view.isWritable ? 'good' : 'bad'}>{summary}</h1>
      </div>
      {advice.map((line) => (
        <Advice key={line} line={line} />
      ))}
      <div class="scroll">
        <table>
          <thead>
            <tr>
              <th>Node</th>
              <th>State</th>
              <th>Lag</th>
              <th>Address</th>
            </tr>
          </thead>
          <tbody>
            {view.members.map((member) => (
              <Member key={member.address} member={member} />
            ))}
          </tbody>
        </table>
      </div>
      <h2>What changed</h2>
      <ol class="changes">
        {view.changes.map((change) => (
          <Change key={`${change.at} ${change.text}`} change={change} />
        ))}
      </ol>
    </>
  );
}

/** Takes the place of the last answer, which may say that all is well. */
export function Silence(): JSX.Element {
  return (
    <div role="alert">
      <h1 class="bad">No node answers.</h1>
      <p>The nodes are down, or this browser cannot reach them. The page retries by itself.</p>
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
  // Browsers offer the clipboard only on this machine and over TLS.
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
  const { id, state, isLeader, hasProblem, address } = member;
  const sign = hasProblem ? 'bad' : isLeader ? 'leader' : 'good';
  return (
    <tr>
      <td>{id ?? 'unknown'}</td>
      <td>
        <span class={sign}>{state}</span>
      </td>
      <td>{describeLag(member)}</td>
      <td>{address}</td>
    </tr>
  );
}

function describeLag({ isLeader, lag }: MemberView): string {
  if (lag === undefined) return isLeader ? 'nothing' : 'unknown';
  if (lag === 0) return 'nothing';
  return lag === 1 ? '1 entry' : `${lag.toLocaleString('en')} entries`;
}

function Change({ change: { at, text } }: { readonly change: ChangeView }): JSX.Element {
  const time = new Date(at);
  const isToday = time.toDateString() === new Date().toDateString();
  return (
    <li>
      <time dateTime={time.toISOString()}>
        {isToday ? time.toLocaleTimeString() : time.toLocaleString()}
      </time>{' '}
      {text}
    </li>
  );
}

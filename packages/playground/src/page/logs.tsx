import { Component, type JSX } from 'preact';
import type { View, WriteView } from '../run/view.js';
import { termClass } from './ring.js';

interface LogsProps {
  readonly view: View;
}

/** What each node has, and what can still be lost. */
export class Logs extends Component<LogsProps> {
  #scroller: HTMLElement | null = null;

  override componentDidMount(): void {
    this.#showNewest();
  }

  override componentDidUpdate(previous: LogsProps): void {
    if (columnsOf(previous.view) !== columnsOf(this.props.view)) this.#showNewest();
  }

  #showNewest(): void {
    this.#scroller?.scrollTo(this.#scroller.scrollWidth, 0);
  }

  override shouldComponentUpdate({ view }: LogsProps): boolean {
    return view !== this.props.view;
  }

  override render(): JSX.Element {
    const { nodes } = this.props.view;
    const indexes = Array.from({ length: columnsOf(this.props.view) }, (_, at) => at + 1);
    const hasGone = nodes.some(({ entries }) => entries[0]?.isPurged);
    return (
      <section>
        <h2>
          What each node has <span class="key safe">safe</span>{' '}
          <span class="key open">can still be replaced</span>{' '}
          {hasGone && <span class="key gone">only in the state</span>}
        </h2>
        <section
          class="scroll"
          aria-label="Logs"
          // biome-ignore lint/a11y/noNoninteractiveTabindex: it must scroll by keyboard as well
          tabIndex={0}
          ref={(element) => {
            this.#scroller = element;
          }}
        >
          <table class="logs">
            <thead>
              <tr>
                <td />
                {indexes.map((index) => (
                  <th key={index} scope="col">
                    {index}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {nodes.map(({ id, isUp, role, entries }) => (
                <tr key={id}>
                  <th scope="row">
                    {isUp && role === 'leader' ? '★ ' : ''}Node {id}
                  </th>
                  {entries.map(({ label, term, isSafe, isPurged }, at) => (
                    <td
                      key={indexes[at]}
                      class={`${termClass(term)} ${isPurged ? 'gone' : isSafe ? 'safe' : 'open'}`}
                    >
                      {label}
                      <small>term {term}</small>
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </section>
        <p class="hint">“setup” lists the members. “start” is the first entry of a new leader.</p>
      </section>
    );
  }
}

function columnsOf({ nodes }: View): number {
  return Math.max(...nodes.map(({ entries }) => entries.length));
}

const ANSWERS: Readonly<Record<WriteView['answer'], string>> = {
  waits: 'no answer yet',
  saved: '✓ saved',
  unknown: '? unknown',
  refused: '✕ refused',
};

/** Whether each write was saved, as its client was told. */
export function Answers({ writes }: Pick<View, 'writes'>): JSX.Element | null {
  if (writes.length === 0) return null;
  return (
    <section>
      <h2>What clients were told</h2>
      <ul class="answers">
        {groupsOf(writes).map(({ names, answer }) => (
          <li key={names[0]}>
            {names.length > 2 ? `${names[0]} to ${names.at(-1)}` : names.join(', ')}{' '}
            {ANSWERS[answer]}
          </li>
        ))}
      </ul>
    </section>
  );
}

interface Group {
  readonly names: string[];
  readonly answer: WriteView['answer'];
}

/** Joins neighbours with the same answer. */
function groupsOf(writes: readonly WriteView[]): readonly Group[] {
  const groups: Group[] = [];
  for (const { name, answer } of writes) {
    const last = groups.at(-1);
    if (last?.answer === answer) last.names.push(name);
    else groups.push({ names: [name], answer });
  }
  return groups;
}

import type { JobState, QueuesView, QueueView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { countText } from './format';
import { Jobs, STATES } from './jobs';
import { endpointsFlag, linkTo, type ScreenProps } from './place';
import { Table } from './table';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 2_000;
const HEADINGS = ['Queue', '#Failed', '#Ready', '#Delayed', '#Running', '#Workers', 'State'];

/** The Queues screen: lists the queues with their counts and workers, and the jobs of one queue. */
export function Queues({ place: { query }, isDirectory }: ScreenProps): JSX.Element {
  const { answer, problem } = useAnswer<QueuesView>('queues', REFRESH_MS);
  const name = query.get('name') ?? undefined;
  const queue = answer?.queues.find((one) => one.name === name);
  const state = (Object.keys(STATES) as JobState[]).find((one) => one === query.get('state'));
  return (
    <>
      <h1>Queues</h1>
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {answer?.queues.length === 0 && (
        <p class="empty">
          No queue has jobs or workers. Add a job with{' '}
          <code>dle queue add NAME JOB{endpointsFlag(isDirectory)}</code>
        </p>
      )}
      {answer !== undefined && answer.queues.length > 0 && (
        <div class={name === undefined ? undefined : 'short'}>
          <Table label="All queues" headings={HEADINGS}>
            {answer.queues.map((one) => (
              <Row key={one.name} queue={one} isChosen={one === queue} />
            ))}
          </Table>
        </div>
      )}
      {answer && name !== undefined && (
        <Jobs
          key={name}
          name={name}
          queue={queue}
          state={state ?? 'failed'}
          id={query.get('id') ?? ''}
          after={query.get('after') ?? undefined}
        />
      )}
    </>
  );
}

interface RowProps {
  readonly queue: QueueView;
  readonly isChosen: boolean;
}

function Row({ queue, isChosen }: RowProps): JSX.Element {
  const { name, paused, workers, ready, running } = queue;
  const first = (Object.keys(STATES) as JobState[]).find((one) => queue[one] > 0);
  const isStuck = !paused && workers === 0 && ready > 0;
  const work = ready + running > 0 ? 'working' : 'idle';
  return (
    <tr class={isChosen ? 'chosen' : undefined}>
      <td class="title">
        <a
          href={linkTo('queues', { name, state: first })}
          aria-current={isChosen ? 'true' : undefined}
        >
          {name}
        </a>
      </td>
      {(Object.keys(STATES) as JobState[]).map((state) => (
        <td key={state} class={`number ${queue[state] === 0 ? 'quiet' : state}`}>
          {countText(queue[state])}
        </td>
      ))}
      <td class="number">{countText(workers)}</td>
      <td>
        <span class={paused || isStuck ? 'tag warns' : 'tag'}>
          {paused ? 'paused' : isStuck ? 'no worker' : work}
        </span>
      </td>
    </tr>
  );
}

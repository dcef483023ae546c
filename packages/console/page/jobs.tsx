import type {
  JobState,
  JobsView,
  JobView,
  QueueChange,
  QueueChangedView,
  QueueView,
} from '@dle/console';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { cellText } from './bytes';
import { EditingOff, useAllowed } from './editing';
import { amountText, countText } from './format';
import { send } from './node';
import { linkTo } from './place';
import { Search } from './search';
import { describeFailure, Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 5_000;

export const STATES: Readonly<Record<JobState, string>> = {
  failed: 'Failed',
  ready: 'Ready',
  later: 'Delayed',
  running: 'Running',
};

type Change = (action: QueueChange['action'], id?: string) => void;

interface JobsProps {
  readonly name: string;
  /** Undefined if the queue is empty and has no workers. */
  readonly queue: QueueView | undefined;
  readonly state: JobState;
  /** The id of the job that the user searches for, or ''. */
  readonly id: string;
  readonly changed: () => void;
}

/** Lists the jobs of one queue in one state, with buttons to retry and remove them. */
export function Jobs({ name, queue, state, id, changed }: JobsProps): JSX.Element {
  const query = new URLSearchParams(id === '' ? { queue: name, state } : { queue: name, id });
  const { answer, problem, again } = useAnswer<JobsView>(`jobs?${query}`, REFRESH_MS);
  const isAllowed = useAllowed();
  const [outcome, setOutcome] = useState<string>();
  const change: Change = async (action, job) => {
    try {
      const body = JSON.stringify({ queue: name, action, id: job });
      setOutcome(describeChange(action, await send<QueueChangedView>('queue', body)));
    } catch (thrown) {
      setOutcome(describeFailure(thrown));
    }
    again();
    changed();
  };
  return (
    <section aria-label="Jobs">
      <div class="row spread">
        <h2 class="key">{name}</h2>
        {isAllowed.now ? (
          <p class="row">
            {queue !== undefined && queue.failed > 0 && (
              <Confirmed
                label="Retry all failed"
                sure={`Retry ${amountText(queue.failed, 'job')} now`}
                act={() => change('retryAll')}
              />
            )}
            <button type="button" onClick={() => change(queue?.paused ? 'resume' : 'pause')}>
              {queue?.paused ? 'Resume' : 'Pause'}
            </button>
          </p>
        ) : (
          <EditingOff allow={isAllowed.allow} />
        )}
      </div>
      <div class="row spread">
        <nav class="tabs" aria-label="States">
          {(Object.entries(STATES) as [JobState, string][]).map(([one, title]) => (
            <a
              key={one}
              href={linkTo('queues', { name, state: one })}
              aria-current={one === state && id === '' ? 'true' : undefined}
            >
              {title} {countText(queue?.[one] ?? 0)}
            </a>
          ))}
        </nav>
        <Search
          label="Id of a job"
          text={id}
          linkTo={(text) => linkTo('queues', { name, state, id: text })}
        />
      </div>
      <p role="status">{outcome}</p>
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {answer?.jobs.length === 0 && (
        <p class="empty">
          {id === ''
            ? `No ${STATES[state].toLowerCase()} jobs.`
            : 'No job has this id. A job that is done is not kept.'}
        </p>
      )}
      {answer?.jobs.map((job) => (
        <Job key={job.id} job={job} change={isAllowed.now ? change : undefined} />
      ))}
      {answer?.hasMore && (
        <p class="quiet">
          These are the first {amountText(answer.jobs.length, 'job')}. Find another one by its id,
          or list all with <code>dle queue list</code>
        </p>
      )}
    </section>
  );
}

function describeChange(action: QueueChange['action'], { jobs }: QueueChangedView): string {
  if (action === 'pause') return 'Paused. Jobs that are running go on.';
  if (action === 'resume') return 'Resumed.';
  if (jobs === 0) return 'Nothing was changed: another client was faster.';
  return `${amountText(jobs, 'job')} ${action === 'remove' ? 'removed' : 'made ready again'}.`;
}

interface JobProps {
  readonly job: JobView;
  /** Undefined while editing is off. */
  readonly change: Change | undefined;
}

function Job({ job: { id, state, tries, error, dueAt, job }, change }: JobProps): JSX.Element {
  return (
    <article class="card padded job" aria-label={`Job ${id}`}>
      <div class="row">
        <h3>{id}</h3>
        <span class="quiet grows">
          {STATES[state].toLowerCase()}
          {dueAt !== undefined && ` until ${new Date(dueAt).toLocaleString()}`}
          {tries > 0 && ` after ${amountText(tries, 'attempt')}`}
        </span>
        {change && state === 'failed' && (
          <button type="button" onClick={() => change('retry', id)}>
            Retry
          </button>
        )}
        {change && (
          <Confirmed
            label="Remove"
            sure="Remove this job permanently"
            act={() => change('remove', id)}
          />
        )}
      </div>
      {error !== undefined && <p class="data error">{error}</p>}
      <p class="data quiet">{cellText(job)}</p>
    </article>
  );
}

interface ConfirmedProps {
  readonly label: string;
  /** The label of the confirmation button. */
  readonly sure: string;
  readonly act: () => void;
}

/**
 * A button that asks for confirmation. The first button keeps its place, so that a double click
 * does not confirm.
 */
function Confirmed({ label, sure, act }: ConfirmedProps): JSX.Element {
  const [isAsking, setAsking] = useState(false);
  const confirm = (): void => {
    setAsking(false);
    act();
  };
  return (
    <>
      {isAsking && (
        <button type="button" class="danger" onClick={confirm}>
          {sure}
        </button>
      )}
      <button type="button" onClick={() => setAsking(!isAsking)}>
        {isAsking ? 'Cancel' : label}
      </button>
    </>
  );
}

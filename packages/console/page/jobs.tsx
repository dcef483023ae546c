import type {
  JobState,
  JobsView,
  JobView,
  QueueChange,
  QueueChangedView,
  QueueView,
} from '@dle/console/internal';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button, Confirmed } from './button';
import { cellText } from './bytes';
import { EditingSwitch, useAllowed } from './editing';
import { amountText, countText, timeText } from './format';
import { send } from './node';
import { linkTo } from './place';
import { Search } from './search';
import { describeFailure, Loading, Trouble } from './trouble';
import { askAgain, useAnswer } from './use-answer';

const REFRESH_MS = 5_000;

export const STATES: Readonly<Record<JobState, string>> = {
  failed: 'Failed',
  ready: 'Ready',
  later: 'Delayed',
  running: 'Running',
};

type Change = (action: QueueChange['action'], id?: string) => Promise<void>;

interface JobsProps {
  readonly name: string;
  /** Undefined if the queue is empty and has no workers. */
  readonly queue: QueueView | undefined;
  readonly state: JobState;
  /** The id of the job that the user searches for, or ''. */
  readonly id: string;
}

/** Lists the jobs of one queue in one state, with buttons to retry and remove them. */
export function Jobs({ name, queue, state, id }: JobsProps): JSX.Element {
  const query = new URLSearchParams(id === '' ? { queue: name, state } : { queue: name, id });
  const { answer, problem } = useAnswer<JobsView>(`jobs?${query}`, REFRESH_MS);
  const isAllowed = useAllowed();
  const [outcome, setOutcome] = useState<string>();
  const change: Change = async (action, job) => {
    setOutcome(undefined);
    const body = JSON.stringify({ queue: name, action, id: job });
    const said = await send<QueueChangedView>('queue', body).then(
      (changed) => describeChange(action, changed),
      describeFailure,
    );
    await askAgain('jobs', 'queues');
    setOutcome(said);
  };
  return (
    <section aria-label="Jobs" tabIndex={-1}>
      <div class="row spread">
        <h2 class="key">{name}</h2>
        <EditingSwitch {...isAllowed} />
      </div>
      {isAllowed.now && (
        <div class="row">
          <Button act={() => change(queue?.paused ? 'resume' : 'pause')}>
            {queue?.paused ? 'Resume' : 'Pause'}
          </Button>
          {queue !== undefined && queue.failed > 0 && (
            <Confirmed
              label="Retry all failed"
              question={`Run all failed jobs of ${name} again?`}
              sure={`Retry ${amountText(queue.failed, 'job')} now`}
              act={() => change('retryAll')}
            />
          )}
        </div>
      )}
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
          shows={['jobs', 'queues']}
          linkTo={(text) => linkTo('queues', { name, state, id: text })}
        />
      </div>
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
        <Job
          key={job.id}
          job={job}
          link={linkTo('queues', { name, state, id: job.id })}
          change={isAllowed.now ? change : undefined}
        />
      ))}
      {answer?.hasMore && (
        <p class="quiet">
          These are the first {amountText(answer.jobs.length, 'job')}. Find another one by its id,
          or list all with <code>dle queue list</code>
        </p>
      )}
      <p role="status" class="outcome">
        {outcome}
      </p>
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
  readonly link: string;
  /** Undefined while editing is off. */
  readonly change: Change | undefined;
}

function Job({ job, link, change }: JobProps): JSX.Element {
  const { id, state, tries, error, stack = '', failedAt, dueAt } = job;
  return (
    <article class="card padded job" aria-label={`Job ${id}`} tabIndex={-1}>
      <div class="row">
        <h3>
          <a href={link}>{id}</a>
        </h3>
        <span class="quiet grows">
          {STATES[state].toLowerCase()}
          {dueAt !== undefined && ` until ${new Date(dueAt).toLocaleString()}`}
          {tries > 0 && ` after ${amountText(tries, 'attempt')}`}
          {failedAt !== undefined && `, last error at ${timeText(failedAt)}`}
        </span>
        {change && state === 'failed' && <Button act={() => change('retry', id)}>Retry</Button>}
        {change && (
          <Confirmed
            label="Remove"
            question={`Remove the job ${id}?`}
            sure="Remove this job permanently"
            act={() => change('remove', id)}
          />
        )}
      </div>
      {error !== undefined && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: people scroll it with the keyboard
        <pre class="wraps error" tabIndex={0}>
          {stack.includes(error) ? stack : `${error}\n${stack}`}
        </pre>
      )}
      <p class="data quiet">{cellText(job.job)}</p>
    </article>
  );
}

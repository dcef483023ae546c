import type {
  JobState,
  JobsView,
  JobView,
  QueueChange,
  QueueChangedView,
  QueueView,
} from '@dle/console/internal';
import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Button, Confirmed } from './button';
import { Cell } from './cell';
import { EditingSwitch, useAllowed } from './editing';
import { amountText, countText, timeText } from './format';
import { send } from './node';
import { Outcome, type Said } from './outcome';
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
  /** The page begins after this position. */
  readonly after: string | undefined;
}

/** Lists the jobs of one queue in one state, with buttons to retry and remove them. */
export function Jobs({ name, queue, state, id, after }: JobsProps): JSX.Element {
  const query = new URLSearchParams(
    id === '' ? { queue: name, state, after: after ?? '' } : { queue: name, id },
  );
  const { answer, problem } = useAnswer<JobsView>(`jobs?${query}`, REFRESH_MS);
  useLayoutEffect(() => window.scrollTo(0, 0), [after]);
  const isAllowed = useAllowed();
  const [outcome, setOutcome] = useState<Said>();
  const change: Change = async (action, job) => {
    setOutcome(undefined);
    const body = JSON.stringify({ queue: name, action, id: job });
    const said = await send<QueueChangedView>('queue', body).then(
      (changed) => ({ text: describeChange(action, job, changed) }),
      (thrown) => ({
        text: (job ? `Job ${job}: ` : '') + describeFailure(thrown),
        isFailure: true,
      }),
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
          <Button isChange act={() => change(queue?.paused ? 'resume' : 'pause')}>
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
      {id !== '' && (
        <a class="back" href={linkTo('queues', { name, state, after })}>
          Back to the list
        </a>
      )}
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {answer?.jobs.length === 0 && (
        <p class="empty">
          {id === ''
            ? `No ${after ? 'further ' : ''}${STATES[state].toLowerCase()} jobs.`
            : 'No job has this id. A job that is done is not kept.'}
        </p>
      )}
      {answer?.jobs.map((job) => (
        <Job
          key={job.id}
          job={job}
          queue={name}
          link={linkTo('queues', { name, state, after, id: job.id })}
          change={isAllowed.now ? change : undefined}
        />
      ))}
      {id === '' && (
        <p class="row pages">
          {after !== undefined && <a href={linkTo('queues', { name, state })}>First page</a>}
          {answer?.hasMore && (
            <a href={linkTo('queues', { name, state, after: answer.last })}>Next page</a>
          )}
        </p>
      )}
      <Outcome said={outcome} />
    </section>
  );
}

function describeChange(
  action: QueueChange['action'],
  id: string | undefined,
  { jobs }: QueueChangedView,
): string {
  if (action === 'pause') return 'Paused. Jobs that are running go on.';
  if (action === 'resume') return 'Resumed.';
  const what = id === undefined ? amountText(jobs, 'job') : `Job ${id}`;
  if (jobs === 0)
    return `${id === undefined ? 'Nothing was' : `${what} was not`} changed: another client was faster.`;
  return `${what} ${action === 'remove' ? 'removed' : 'made ready again'}.`;
}

interface JobProps {
  readonly job: JobView;
  readonly queue: string;
  readonly link: string;
  /** Undefined while editing is off. */
  readonly change: Change | undefined;
}

function Job({ job, queue, link, change }: JobProps): JSX.Element {
  const { id, state, tries, error, stack = '', failedAt, dueAt } = job;
  return (
    <article class="card padded job" aria-label={`Job ${id}`} tabIndex={-1}>
      <div class="row">
        <h3>
          <a href={link} data-item>
            {id}
          </a>
        </h3>
        <span class="quiet grows">
          {STATES[state].toLowerCase()}
          {dueAt !== undefined && ` until ${new Date(dueAt).toLocaleString()}`}
          {tries > 0 && ` after ${amountText(tries, 'attempt')}`}
          {failedAt !== undefined && `, last error at ${timeText(failedAt)}`}
        </span>
        {change && state === 'failed' && (
          <Button isChange act={() => change('retry', id)}>
            Retry
          </Button>
        )}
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
      <div class="data quiet">
        <Cell cell={job.job} path={`job?${new URLSearchParams({ queue, id })}`} name={id} />
      </div>
    </article>
  );
}

import { bytes, type Client, type JobState, type QueuedJob } from '@dle/client';
import { toBytes } from '@dle/common';
import type { JobsView, JobView, QueueChangedView, QueuesView } from '@dle/console/internal';
import { QUEUES } from '@dle/protocol/internal';
import type { KeyReader } from './key-reader.js';
import { cellOf, fieldsIn, invalid, type Query, SHOWN_BYTES } from './query.js';

const MAX_JOBS = 100;
/** A request reads no further jobs once it has read this many bytes. */
const MAX_JOB_BYTES: number = 8 * 1024 * 1024;

/**
 * Lists the queues with their counts. A role that may not list all queues gets those that its key
 * prefixes name.
 */
export async function listQueues({ client, grantedBelow }: KeyReader): Promise<QueuesView> {
  const granted = grantedBelow(toBytes(QUEUES));
  if (granted === undefined) return { queues: await client.queues() };
  const names = granted.flatMap(
    (prefix) => /^([^/]+)\/?$/.exec(`${prefix}`.slice(QUEUES.length))?.[1] ?? [],
  );
  return { queues: await Promise.all(names.map((name) => client.queue(name, bytes).counts())) };
}

/** Returns the jobs of `queue` in `state` behind the position `after`, or the job `id`. */
export async function listJobs(client: Client, query: Query): Promise<JobsView> {
  const queue = client.queue(query.get('queue') ?? '', bytes);
  const id = query.get('id');
  if (id !== null) {
    const found = await queue.get(id);
    return { jobs: found === undefined ? [] : [viewJob(found, SHOWN_BYTES)], hasMore: false };
  }
  const state = (query.get('state') ?? 'failed') as JobState;
  const jobs: JobView[] = [];
  let last = query.get('after') ?? undefined;
  let read = 0;
  for await (const [position, job] of queue.listAfter(state, last)) {
    if (jobs.length === MAX_JOBS || read > MAX_JOB_BYTES) return { jobs, hasMore: true, last };
    jobs.push(viewJob(job));
    last = position;
    read += job.job.length;
  }
  return { jobs, hasMore: false };
}

export async function readJob(client: Client, query: Query): Promise<Uint8Array> {
  const found = await client.queue(query.get('queue') ?? '', bytes).get(query.get('id') ?? '');
  if (found === undefined) throw invalid('the job is done or removed');
  return found.job;
}

function viewJob(found: QueuedJob<Uint8Array>, shownBytes?: number): JobView {
  const { id, state, tries, error, stack, failedAt, dueAt, job } = found;
  return { id, state, tries, error, stack, failedAt, dueAt, job: cellOf(job, shownBytes) };
}

/** Pauses or resumes a queue, or retries or removes jobs. `request` is a `QueueChange` as JSON. */
export async function changeQueue(client: Client, request: string): Promise<QueueChangedView> {
  const { queue: name, action, id } = fieldsIn(request);
  const queue = client.queue(name as string, bytes);
  if (action === 'retryAll') return { jobs: await queue.retry() };
  if (action === 'pause' || action === 'resume') {
    await queue[action]();
    return { jobs: 0 };
  }
  if ((action === 'retry' || action === 'remove') && typeof id === 'string') {
    return { jobs: Number(await queue[action](id)) };
  }
  throw invalid('the action is pause, resume or retryAll, or retry or remove with the id of a job');
}

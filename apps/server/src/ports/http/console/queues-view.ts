import { bytes, type Client, type JobState, type QueuedJob } from '@dle/client';
import { toBytes } from '@dle/common';
import type { JobsView, JobView, QueueChangedView, QueuesView } from '@dle/console/internal';
import { QUEUES } from '@dle/protocol/internal';
import type { KeyReader } from './key-reader.js';
import { cellOf, fieldsIn, invalid, type Query } from './query.js';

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

/** Returns the first jobs of `queue` in `state`, or the job `id`. */
export async function listJobs(client: Client, query: Query): Promise<JobsView> {
  const queue = client.queue(query.get('queue') ?? '', bytes);
  const id = query.get('id');
  if (id !== null) {
    const found = await queue.get(id);
    return { jobs: found === undefined ? [] : [viewJob(found)], hasMore: false };
  }
  const jobs: JobView[] = [];
  let read = 0;
  for await (const job of queue.list((query.get('state') ?? 'failed') as JobState)) {
    if (jobs.length === MAX_JOBS || read > MAX_JOB_BYTES) return { jobs, hasMore: true };
    jobs.push(viewJob(job));
    read += job.job.length;
  }
  return { jobs, hasMore: false };
}

function viewJob(found: QueuedJob<Uint8Array>): JobView {
  const { id, state, tries, error, stack, failedAt, dueAt, job } = found;
  return { id, state, tries, error, stack, failedAt, dueAt, job: cellOf(job) };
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

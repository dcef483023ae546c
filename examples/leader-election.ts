// Leader election with a fencing token. Of all processes that run this, one writes a report each
// second. A leader that was paused and replaced cannot overwrite the report of its successor.
//
//   node leader-election.ts
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, isDleError, json, type Lock } from 'dle/client';

const name = `${hostname()}/${process.pid}`;
const endpoints = process.env.DLE_ENDPOINTS ?? '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003';
const client = await connect(endpoints).catch((error: unknown) => {
  console.error(`${error}\nStart a cluster with "npx dle up", or set DLE_ENDPOINTS.`);
  process.exit(1);
});
const stopping = new AbortController();
const { signal } = stopping;
process.on('SIGINT', () => stopping.abort()).on('SIGTERM', () => stopping.abort());

// Stands for the system that the leader writes to. It must test the token and write in one step,
// as in SQL: UPDATE report SET text = $1, token = $2 WHERE token <= $2.
// For keys in dle, `put(key, value, { whileHeld: lock })` is all that you need.
const reports = client.space('report/', json<{ text: string; token: number }>());
async function saveReport(text: string, token: number): Promise<boolean> {
  const { value } = await reports.update('latest', (stored) =>
    stored !== undefined && stored.token > token ? stored : { text, token },
  );
  return value?.token === token;
}

async function lead(lock: Lock): Promise<void> {
  console.log(`leading with token ${lock.token}`);
  while (!lock.signal.aborted) {
    // The process can be paused after any test of `lock.signal`. Only the token is safe then.
    await sleep(1_000, undefined, { signal }); // stands for the work
    if (!(await saveReport(`written by ${name}`, lock.token))) {
      console.log(`write with token ${lock.token} refused: there is a newer leader`);
      break;
    }
    console.log(`wrote the report with token ${lock.token}`);
  }
  console.log('no longer leading');
}

async function campaignAndLead(): Promise<void> {
  // If this process dies or hangs, another one leads after about `ttlMs`.
  const session = await client.session({ ttlMs: 5_000, signal });
  try {
    console.log('waiting to lead');
    await lead(await client.campaign('leader/report', name, { session, signal }));
  } finally {
    await session.close(); // releases the lock, so that the next leader need not wait
  }
}

console.log(`Start a second process. Pause this one until that leads: kill -STOP ${process.pid}`);
console.log(`Then let it continue: kill -CONT ${process.pid}`);
try {
  while (!signal.aborted) {
    await campaignAndLead().catch(async (error: unknown) => {
      if (signal.aborted) return;
      // After a lost session or an outage, campaign again with a new session.
      const isLost = isDleError(error, 'DLE_SESSION_ENDED', 'DLE_OUTCOME_UNKNOWN');
      if (!isLost && !(isDleError(error) && error.retryable)) throw error;
      console.error(`not leading: ${error}`);
      await sleep(1_000);
    });
  }
} finally {
  await client.close();
}

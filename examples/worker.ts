// A worker for a durable queue. It writes an invoice for each order, and adds the amount to the
// revenue exactly once, even if it is killed in the middle of a job.
//
//   node worker.ts
import { mkdir, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, json, NoRetryError, utf8 } from 'dle/client';
import { z } from 'zod';

const Order = z.object({ customer: z.string(), cents: z.int().positive() });

const endpoints = process.env.DLE_ENDPOINTS ?? '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003';
await using client = await connect(endpoints).catch((error: unknown) => {
  console.error(`${error}\nStart a cluster with "npx dle up", or set DLE_ENDPOINTS.`);
  process.exit(1);
});
const stopped = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));

const orders = client.queue('orders', json());

// The producer, usually another process. With an id, a second `add` adds nothing.
for (const [id, order] of Object.entries({
  'order-1': { customer: 'Ada', cents: 1200 },
  'order-2': { customer: 'Bob', cents: 800 },
  'order-3': { customer: 'Eve', cents: 'free' },
})) {
  const { added } = await orders.add(order, { id });
  console.log(`${id}: ${added ? 'added' : 'was added before'}`);
}

const totals = await client.live('total/', utf8);
const showRevenue = () => console.log(`revenue: ${totals.get('revenue') ?? 0} cents`);
totals.onChange(showRevenue);
showRevenue();

await mkdir('data/invoices', { recursive: true });
const worker = await orders.work(
  async (job, { id, stalls, signal, done }) => {
    // Other errors are retried with backoff. A retry cannot mend a malformed job.
    const { data: order, error } = Order.safeParse(job);
    if (error) throw new NoRetryError(z.prettifyError(error));
    console.log(`${id}: started${stalls > 0 ? ' again, because its worker was lost' : ''}`);
    await sleep(1_000, undefined, { signal }); // stands for slow work

    // A handler can run twice, so it must be idempotent: a second run writes the same file.
    // Give the id to a payment or mail service as its idempotency key.
    const file = `data/invoices/${encodeURIComponent(id)}.txt`;
    await writeFile(file, `${order.customer} owes ${order.cents} cents\n`, { flush: true });

    // This change and the end of the job are one transaction, so it happens once.
    done({ increment: 'total/revenue', by: order.cents });
  },
  {
    concurrency: 4,
    jobTimeoutMs: 60_000,
    onError: (error, id) => console.error(`${id}: ${error}`),
  },
);
console.log(`Add a job: npx dle queue add orders '{"customer":"Cy","cents":500}'`);

await Promise.race([stopped, worker.closed]);
console.log('stopping after the running jobs');
await worker.close({ timeoutMs: 20_000 }); // other workers get the jobs that take longer

import { bytes, type Client } from '@dle/client';
import type { Comparer } from './comparer.js';
import { BUSY, type ClusterWork, WARM_UP_MS } from './dle-cluster.js';
import { ofLimit, type Row } from './rows.js';
import { atLeast, atMost, type Target, target } from './targets.js';

export const REPLICATE_NOTE =
  'replicate submit: a command as large as a value, until this copy has applied it. Its limit is a put.';

/** Measures the commands of a replicated counter, one at a time and many at once. */
export async function measureReplicate(
  client: Client,
  comparer: Comparer,
  work: ClusterWork,
): Promise<{ rows: Row[]; targets: Target[] }> {
  let total = 0;
  const counter = {
    apply: (command: Uint8Array) => (total += command.length),
    snapshot: () => `${total}`,
    restore: (snapshot: Uint8Array) => (total = Number(snapshot)),
  };
  await using copy = await client.replicate('bench', counter, { codec: bytes });
  const plan = {
    operation: 'replicate submit',
    durability: 'flushed to the device by a majority, once',
    subject: (at: number) => copy.submit(work.records.value(at)),
    limit: work.put,
    compileMs: WARM_UP_MS / 4,
  };
  const one = await comparer.row({ ...plan, inFlight: 1 });
  const many = await comparer.row({ ...plan, inFlight: BUSY });
  const asLong = one.measured.medianMs / one.limit.medianMs;
  const busy = `replicated commands, ${BUSY} in flight, relative to puts`;
  const single = 'time of a single replicated command relative to a put';
  const targets = [
    target(busy, undefined, atLeast(0.7, '×'), ofLimit(many)),
    target(single, undefined, atMost(2, '×'), asLong),
  ];
  return { rows: [one, many], targets };
}

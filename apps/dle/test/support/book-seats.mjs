// A copy of the SQLite example of the manual. It books seats until its parent says `stop`.
import { randomUUID } from 'node:crypto';
import { on } from 'node:events';
import { Client } from 'dle';

const [file, endpoints, idle] = process.argv.slice(2);
const requests = on(process, 'message');
const { openBookings } = await import(new URL('bookings.mjs', import.meta.url));
const { db, machine } = openBookings(file);
const counts = { applies: 0, restores: 0 };
const counted = {
  ...machine,
  apply(...given) {
    counts.applies++;
    return machine.apply(...given);
  },
  restoreChunks(...given) {
    counts.restores++;
    return machine.restoreChunks(...given);
  },
};
const client = new Client({ endpoints: endpoints.split(','), requestTimeoutMs: 90_000 });
const copy = await client.replicate('bookings', counted, { snapshotAfterBytes: 8_000 });

let isStopping = idle !== undefined;
async function book() {
  for (let count = 0; !isStopping; count++) {
    // All copies want the same few seats. The other guests stand.
    const [seat, guest] = [count % 4 === 0 ? `${count}` : null, randomUUID()];
    try {
      process.send({ booked: [await copy.submit({ seat, guest }), seat, guest] });
    } catch (error) {
      if (error.code !== 'SQLITE_CONSTRAINT_UNIQUE' && error.code !== 'DLE_RESULT_LOST')
        throw error;
    }
  }
}
const booking = Promise.all(Array.from({ length: 4 }, book));

for await (const [request] of requests) {
  isStopping = true;
  await booking;
  await copy.sync();
  const rows = db.prepare('SELECT rowid, * FROM booking ORDER BY rowid').raw().all();
  process.send(request === 'report' ? { rows, ...counts } : {});
}

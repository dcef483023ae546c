// A copy of a SQLite database. It books seats until its parent says `stop`.
import { randomUUID } from 'node:crypto';
import { on } from 'node:events';
import { createRequire } from 'node:module';
import { Client, sqliteMachine } from 'dle';

const [file, endpoints, idle] = process.argv.slice(2);
const requests = on(process, 'message');
const machine = sqliteMachine({
  Database: createRequire(import.meta.url)('better-sqlite3'),
  file,
  migrations: {
    1: 'CREATE TABLE booking (seat TEXT UNIQUE ON CONFLICT ROLLBACK, guest TEXT)',
    2: `DROP TABLE booking; CREATE TABLE booking (seat TEXT UNIQUE ON CONFLICT ROLLBACK, guest TEXT,
          time DEFAULT CURRENT_TIMESTAMP, code DEFAULT (hex(randomblob(4))))`,
  },
  commands: { book: 'INSERT INTO booking (seat, guest) VALUES (:seat, :guest)' },
});
const { db } = machine;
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
const onError = (error) => {
  if (error.code !== 'DLE_COPIES_DIFFER') return;
  console.error(error);
  process.exit(1);
};
const copy = await client.replicate('bookings', counted, { snapshotAfterBytes: 8_000, onError });

let isStopping = idle !== undefined;
async function book() {
  for (let count = 0; !isStopping; count++) {
    // All copies want the same few seats. The other guests stand.
    const [seat, guest] = [count % 4 === 0 ? `${count}` : null, randomUUID()];
    try {
      const { lastInsertRowid } = await copy.submit(['book', { seat, guest }]);
      process.send({ booked: [lastInsertRowid, seat, guest] });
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

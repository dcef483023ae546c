// A replicated SQLite database. Each process has a file of its own and reads it with plain SQL.
// Writes go through the cluster, so all files get the same rows, and a seat is sold once.
//
//   node sqlite.ts [GUEST] [SEAT]
import { mkdirSync } from 'node:fs';
import Database from 'better-sqlite3';
import { connect, sqliteMachine } from 'dle/client';

const [guest = 'ada', seat = '7A'] = process.argv.slice(2);
const endpoints = process.env.DLE_ENDPOINTS ?? '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003';
const client = await connect(endpoints).catch((error: unknown) => {
  console.error(`${error}\nStart a cluster with "npx dle up", or set DLE_ENDPOINTS.`);
  process.exit(1);
});
const stopped = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));

mkdirSync('data/sqlite', { recursive: true });
const machine = sqliteMachine({
  Database,
  file: `data/sqlite/${encodeURIComponent(guest)}.db`,
  // To change the schema, add the next number. It runs once for all copies.
  migrations: {
    1: 'CREATE TABLE booking (seat TEXT PRIMARY KEY, guest TEXT, time DEFAULT CURRENT_TIMESTAMP)',
  },
  commands: {
    // Idempotent, so a booking can be retried after a timeout.
    book: `INSERT INTO booking (seat, guest) VALUES (:seat, :guest) ON CONFLICT DO NOTHING;
           SELECT guest FROM booking WHERE seat = :seat`,
  },
});

// Stands for your queries. They are local and may lag; after `await copy.sync()` they do not.
const show = () => console.table(machine.db.prepare('SELECT * FROM booking ORDER BY seat').all());

try {
  const copy = await client.replicate('seats', machine, { onChange: show });
  const { rows } = await copy.submit(['book', { seat, guest }]);
  const holder = rows[0]?.guest;
  console.log(holder === guest ? `${guest} has seat ${seat}` : `${seat} is taken by ${holder}`);
  console.log('Start another copy: node sqlite.ts bob 7B');
  await Promise.race([stopped, copy.closed]);
} finally {
  await client.close();
  machine.close();
}

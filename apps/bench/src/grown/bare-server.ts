/**
 * The limit of a steady load: a Node process that has the messages and flushes of a node, but no
 * data and no consensus. Usage: bare-server.js FOLDER PORT [PORTS OF THE TWO FOLLOWERS]
 */
import { fdatasync, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';

const HOST = '127.0.0.1';
const LOG_BYTES = 16 * 1024 * 1024;
const SPARE_INTERVAL_MS = 10;
const BLOCK = Buffer.alloc(4_096);
const VALUE = `$200\r\n${'v'.repeat(200)}\r\n`;

const [folder, port, ...followers] = process.argv.slice(2);
const log = openSync(join(folder!, `log-${port}`), 'w');
const mark = openSync(join(folder!, `mark-${port}`), 'w');
let [written, flushed, isFlushing] = [0, 0, false];

function append(bytes: Buffer, onFlushed: () => void): void {
  written += writeSync(log, bytes, 0, bytes.length, written % LOG_BYTES);
  if (!isFlushing) flush(onFlushed);
}

function flush(onFlushed: () => void): void {
  const end = written;
  isFlushing = end > flushed;
  if (!isFlushing) return;
  fdatasync(log, (error) => {
    if (error) throw error;
    writeSync(mark, BLOCK, 0, 64, 0);
    flushed = end;
    onFlushed();
    flush(onFlushed);
  });
}

function follow(leader: Socket): void {
  const acknowledge = () => leader.write(`${flushed}\n`);
  leader.on('data', (bytes: Buffer) => append(bytes, acknowledge));
}

/** Returns the handler of clients. It relies on the load, whose small pipelines arrive whole. */
function lead(): (client: Socket) => void {
  const waiting: { readonly end: number; readonly client: Socket; readonly reply: string }[] = [];
  const held: Buffer[] = [];
  let acknowledged = 0;
  const answer = (): void => {
    while (waiting.length > 0 && waiting[0]!.end <= Math.min(flushed, acknowledged)) {
      const { client, reply } = waiting.shift()!;
      client.write(reply);
    }
  };
  const [needed, spare] = followers.map((at) =>
    connect({ port: Number(at), host: HOST, noDelay: true }).on('data', (lines) => {
      acknowledged = Math.max(acknowledged, ...String(lines).split('\n').map(Number));
      answer();
    }),
  );
  setInterval(
    () => held.length > 0 && spare!.write(Buffer.concat(held.splice(0))),
    SPARE_INTERVAL_MS,
  );
  return (client) =>
    client.on('data', (bytes: Buffer) => {
      const commands = bytes.toString('latin1').split('*').slice(1);
      const reply = commands.map((one) => (one.includes('GET') ? VALUE : '+1\r\n')).join('');
      const changes = bytes.includes('INCR');
      if (changes) {
        needed!.write(bytes);
        held.push(bytes);
        append(bytes, answer);
      }
      const waits = changes || waiting.some((earlier) => earlier.client === client);
      if (waits) waiting.push({ end: written, client, reply });
      else client.write(reply);
    });
}

for (let at = 0; at < LOG_BYTES; at += BLOCK.length) writeSync(log, BLOCK);
fdatasyncSync(log);
const serve = followers.length > 0 ? lead() : follow;
createServer({ noDelay: true }, (socket) => serve(socket.on('error', () => {}))).listen(
  Number(port),
  HOST,
  () => process.stdout.write('ready\n'),
);
// The process ends when its standard input closes, so it never outlives the benchmark.
process.stdin.resume().on('end', () => process.exit());

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import type { MeterName, Tally } from './meters.js';

export type CountName = MeterName | 'systemCalls';
/** Ends a count, and returns it. */
type End = () => Promise<Tally>;

/** Returns the flags of Node for a process whose meters answer at the Unix socket `socket`. */
export function meterFlags(socket: string): string[] {
  const url = new URL('metered.js', import.meta.url);
  url.searchParams.set('socket', socket);
  return ['--import', url.href];
}

/** Begins to count in a process that was started with `meterFlags(socket)`. */
export function beginCount(name: CountName, pid: number, socket: string): Promise<End> {
  return name === 'systemCalls' ? beginTrace(pid) : beginMeter(name, socket);
}

async function beginMeter(name: MeterName, path: string): Promise<End> {
  const socket = connect(path);
  const lines = createInterface(socket)[Symbol.asyncIterator]();
  const ask = async (): Promise<Tally> => {
    socket.write(`${name}\n`);
    const { value, done } = await lines.next();
    if (done === true) throw new Error('a counted process has ended');
    return JSON.parse(value);
  };
  await ask();
  return () => ask().finally(() => socket.end());
}

async function beginTrace(pid: number): Promise<End> {
  const flags = ['--follow-forks', '--summary-only', '--summary-columns=calls,name'];
  const strace = spawn('strace', [...flags, `--attach=${pid}`], { stdio: 'pipe' });
  const closed = once(strace, 'close');
  let output = '';
  strace.stderr.on('data', (chunk) => {
    output += chunk;
  });
  while (!output.includes(' attached')) {
    if (strace.exitCode !== null) throw new Error(output.trim());
    await Promise.race([once(strace.stderr, 'data'), closed]);
  }
  return async () => {
    strace.kill('SIGINT');
    await closed;
    const rows = [...output.matchAll(/^ *(\d+) (?!total)(\w+)$/gm)];
    return Object.fromEntries(rows.map(([, count, name]) => [name, Number(count)]));
  };
}

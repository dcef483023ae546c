import { isatty } from 'node:tty';

interface LineWriter {
  write(line: string): void;
}

/** Prefixes for the log levels of pino. Messages of level `info` have none. */
const LEVELS: Readonly<Record<number, string>> = { 20: 'debug: ', 40: 'warning: ', 50: 'error: ' };

export function isTerminal(stream: 'stdout' | 'stderr'): boolean {
  return isatty(stream === 'stdout' ? 1 : 2);
}

/** Converts the JSON lines of the log to readable lines, and writes them to `output`. */
export function formatLog(output: LineWriter): LineWriter {
  return {
    write: (line) => {
      const { time, level, msg } = JSON.parse(line) as { time: number; level: number; msg: string };
      const clock = new Date(time).toLocaleTimeString('en-GB');
      output.write(`${clock} ${LEVELS[level] ?? ''}${msg}\n`);
    },
  };
}

/** Addresses at which the command `dle` looks for a cluster by default. */
const DEFAULT_ENDPOINTS = /^(127\.0\.0\.1|localhost):900[123]$/;

/** Returns a message that says where the node listens and what to do next. */
export function greeting(
  address: string,
  node: {
    readonly id: number;
    readonly dataDir: string;
    readonly peers?: readonly string[] | undefined;
    readonly join?: boolean | undefined;
  },
): string {
  const { id, dataDir, peers = [], join = false } = node;
  const endpoints = DEFAULT_ENDPOINTS.test(address) ? '' : ` --endpoints ${address}`;
  const nodes = peers.length + 1;
  let next = `try: npx dle put greeting hello${endpoints}`;
  if (join) next = `if it is not in a cluster yet, add it: npx dle member add ${id} ${address}`;
  else if (nodes > 1) next = `a new cluster forms once all ${nodes} nodes run; then ${next}`;
  const directory = `${dataDir.replace(/\/+$/, '')}/node-${id}`;
  return `dle node ${id} listens on ${address}, data in ${directory}; ${next}`;
}

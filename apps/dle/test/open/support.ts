import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { type Client, type OpenOptions, open } from '../../dist/index.js';

export const PACKAGE = new URL('../../dist/index.js', import.meta.url).href;

/** Returns the path of a directory that does not exist yet, and is removed after the test. */
export function newDirectory(): string {
  const root = mkdtempSync(join(tmpdir(), 'dle-open-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true, maxRetries: 5 }));
  return join(root, 'data');
}

/** Opens a place until the end of the test. */
export async function opened(place: string, options?: OpenOptions): Promise<Client> {
  const db = await open(place, options);
  onTestFinished(() => db.close());
  return db;
}

export function holderOf(directory: string): number {
  return JSON.parse(readFileSync(join(directory, 'node-1', 'lock'), 'utf8')).pid;
}

/** Runs each line of its input, and prints the result. */
export const OBEY = `for await (const line of (await import('node:readline')).createInterface(process.stdin))
  console.log(JSON.stringify(await eval(line)));`;

/** `PACKAGE` is the URL of another release. */
type Variables = Readonly<Record<string, string>>;

/** A process that has `db` for a place, and runs a piece of JavaScript. */
export class Program {
  readonly child: ChildProcess;
  readonly lines: string[] = [];
  errors = '';
  /** Resolves with the exit code, when all output has been read. */
  readonly ended: Promise<number | null>;

  /** Resolves when the program has opened the place. `stay()` keeps it running. */
  static async start(
    place: string,
    code = 'stay()',
    env: Variables = {},
    wrapper: string[] = [],
  ): Promise<Program> {
    const program = new Program(place, code, env, wrapper);
    await program.says('open');
    return program;
  }

  /** `wrapper`: the words of a command that runs Node. */
  constructor(place: string, code: string, env: Variables = {}, wrapper: string[] = []) {
    const script = `import { json, open } from '${env.PACKAGE ?? PACKAGE}';
      import { setTimeout as sleep } from 'node:timers/promises';
      const place = ${JSON.stringify(place)};
      const stay = () => setInterval(() => {}, 1000);
      const db = await open(place);
      console.log('open');
      ${code}`;
    const [file, ...words] = [
      ...wrapper,
      process.execPath,
      '--input-type=module',
      '--eval',
      script,
    ];
    this.child = spawn(file!, words, {
      env: { ...process.env, ...env },
    });
    createInterface(this.child.stdout!).on('line', (line) => this.lines.push(line));
    this.child.stderr!.on('data', (chunk) => (this.errors += chunk));
    this.ended = once(this.child, 'close').then(([exitCode]) => exitCode);
    onTestFinished(() => this.kill());
  }

  async says(line: string): Promise<void> {
    let hasEnded = false;
    void this.ended.then(() => (hasEnded = true));
    while (!this.lines.includes(line)) {
      if (hasEnded) throw new Error(`the program has ended before "${line}": ${this.errors}`);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  /** For a program that answers each line of its input with a line of JSON. */
  asker(): (line: string) => Promise<unknown> {
    const answers = createInterface(this.child.stdout!)[Symbol.asyncIterator]();
    return async (line) => {
      this.child.stdin!.write(`${line}\n`);
      const { value, done } = await answers.next();
      if (done) throw new Error(`the program has ended: ${this.errors}`);
      return value === 'undefined' ? undefined : JSON.parse(value);
    };
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
  }
}

export async function whileStopped(program: Program, work: () => Promise<void>): Promise<void> {
  program.child.kill('SIGSTOP');
  try {
    await work();
  } finally {
    program.child.kill('SIGCONT');
  }
}

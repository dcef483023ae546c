import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export const EXAMPLES = join(import.meta.dirname, '../../../../examples');
const PATIENCE_MS = 120_000;

/** Returns a temporary copy of the folder of the examples, which write into `./data`. */
export function copyExamples(): string {
  const folder = mkdtempSync(join(tmpdir(), 'dle-examples-'));
  for (const name of readdirSync(EXAMPLES).filter((name) => /\.(?:ts|json)$/.test(name))) {
    cpSync(join(EXAMPLES, name), join(folder, name));
  }
  symlinkSync(join(EXAMPLES, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

/** The process of an example, started with the command of examples/README.md. */
export class ExampleRun {
  /** Standard output and standard error. */
  output = '';
  /** Resolves with the exit code or the signal. */
  readonly ended: Promise<number | string>;
  readonly signal: (name: NodeJS.Signals) => void;
  #hasEnded = false;

  constructor(cwd: string, words: readonly string[], variables: Record<string, string>) {
    const env = { ...process.env, NO_COLOR: '1', ...variables };
    const child = spawn(process.execPath, words, { cwd, env });
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.output += text;
      });
    }
    this.signal = (name) => child.kill(name);
    this.ended = once(child, 'close').then(([code, signal]) => {
      this.#hasEnded = true;
      return code ?? signal;
    });
  }

  /** Waits until the output from the position `from` on matches. */
  async prints(pattern: RegExp, from = 0): Promise<RegExpExecArray> {
    for (const deadline = performance.now() + PATIENCE_MS; ; await sleep(20)) {
      const match = pattern.exec(this.output.slice(from));
      if (match !== null) return match;
      if (this.#hasEnded || performance.now() > deadline) {
        throw new Error(`the example has not printed ${pattern}, but:\n${this.output}`);
      }
    }
  }

  /** Sends the signal, and throws unless the example then ends with the exit code 0. */
  async stop(name: 'SIGINT' | 'SIGTERM'): Promise<void> {
    this.signal(name);
    const end = await this.ended;
    if (end !== 0) throw new Error(`the example has ended with ${end}:\n${this.output}`);
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.ended;
  }
}

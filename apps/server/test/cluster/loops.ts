/** Timeout for the last iteration after `end`. */
const LIMIT_MS = 10_000;

/** Prefix of keys that are not in the history of puts, gets and deletes. */
export const APART = '~';

/** Runs functions repeatedly until `end`. */
export class Loops {
  readonly #problems: string[];
  readonly #running: Promise<void>[] = [];
  #isOver = false;

  constructor(problems: string[]) {
    this.#problems = problems;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Repeats `work`. If it throws an error, the error is recorded as a problem and the loop ends.
   */
  run(work: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      while (!this.#isOver) await work();
    };
    this.#running.push(
      loop().catch((thrown: unknown) => {
        this.#problems.push(Error.isError(thrown) ? `${thrown.stack}` : `${thrown}`);
      }),
    );
  }

  /** Resolves when all loops have ended. Records a loop that hangs as a problem. */
  async end(): Promise<void> {
    this.#isOver = true;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<'late'>((resolve) => {
      timer = setTimeout(() => resolve('late'), LIMIT_MS);
    });
    const end = await Promise.race([Promise.all(this.#running), late]);
    clearTimeout(timer);
    if (end === 'late') this.#problems.push(`a client goes on ${LIMIT_MS} ms after it was to end`);
  }
}

export function rest(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, Math.max(0, ms)));
}

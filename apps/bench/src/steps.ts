import type { BenchComponents } from './in-turns.js';
import type { Report } from './report.js';

/** Runs the steps of a benchmark, so that one that fails does not lose the results of others. */
export class Steps {
  readonly #components: BenchComponents;
  readonly #results: () => Report;
  readonly #failures: string[] = [];

  /** `results` returns what has been measured so far. */
  constructor(components: BenchComponents, results: () => Report) {
    this.#components = components;
    this.#results = results;
  }

  /** Rejects only if the run is interrupted. What the step has measured until then is kept. */
  async run(name: string, step: () => Promise<unknown>): Promise<void> {
    const { progress, signal, keep } = this.#components;
    progress(name);
    try {
      await step();
    } catch (thrown) {
      signal.throwIfAborted();
      this.#failures.push(`${name}: ${messageOf(thrown)}`);
    } finally {
      keep(this.report());
    }
  }

  report(): Report {
    return { ...this.#results(), failures: this.#failures };
  }
}

export function messageOf(thrown: unknown): string {
  return Error.isError(thrown) ? thrown.message : String(thrown);
}

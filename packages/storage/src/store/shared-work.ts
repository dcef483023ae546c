import { TaskQueue } from '@dle/common/internal';

/** Runs some work for its callers. Those who come during a run share the next one. */
export class SharedWork<Result> {
  readonly #work: () => Promise<Result>;
  readonly #runs = new TaskQueue();
  /** The run that has not begun yet. One that has begun may miss the latest writes. */
  #next: Promise<Result> | undefined;

  constructor(work: () => Promise<Result>) {
    this.#work = work;
  }

  run(): Promise<Result> {
    this.#next ??= this.#runs.run(() => {
      this.#next = undefined;
      return this.#work();
    });
    return this.#next;
  }

  idle(): Promise<void> {
    return this.#runs.idle();
  }
}

const SHOWN_LINES = 30;

/** Thrown if the store breaks a promise. It contains the seed and the history of the run. */
export class CrashFailure extends Error {
  override readonly name: string = 'CrashFailure';
  readonly seed: number;
  readonly what: string;

  constructor(seed: number, lines: readonly string[], cause: unknown) {
    const what = Error.isError(cause) ? cause.message : String(cause);
    const skipped = Math.max(0, lines.length - SHOWN_LINES);
    const text = [
      `seed ${seed}: ${what}`,
      ...(skipped === 0 ? [] : [`  (${skipped} steps before)`]),
      ...lines.slice(skipped).map((line) => `  ${line}`),
      `all of it, again: pnpm --filter @dle/storage crash-test --seed ${seed} --trace`,
    ];
    super(text.join('\n'), { cause });
    this.seed = seed;
    this.what = what;
  }
}

/** Thrown inside a run. The caller adds seed and history. */
export class Broken extends Error {}

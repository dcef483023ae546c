/**
 * Upper bounds of the buckets in milliseconds, from 0.1 ms to 10 s. Each one is about a quarter
 * above the one before.
 */
const BOUNDS: Float64Array = Float64Array.from(
  [-1, 0, 1, 2, 3]
    .flatMap((exponent) => {
      const steps = [1, 1.25, 1.6, 2, 2.5, 3.2, 4, 5, 6.3, 8];
      return steps.map((step) => Number(`${step}e${exponent}`));
    })
    .concat(10_000),
);
/** The steps within each power of ten whose bounds Prometheus gets: 1, 2.5 and 5. */
const REPORTED: ReadonlySet<number> = new Set([0, 4, 7]);

/** Builds text in the exposition format of Prometheus. */
export class MetricsText {
  #text = '';

  /** Starts a metric. Its samples must follow. `name` has no prefix `dle_`. */
  describe(name: string, type: 'gauge' | 'counter' | 'histogram', help: string): void {
    this.#text += `# HELP dle_${name} ${help}\n# TYPE dle_${name} ${type}\n`;
  }

  /** `labels` is the text between the braces. Writes nothing if `value` is undefined. */
  sample(name: string, value: number | boolean | undefined, labels = ''): void {
    if (value === undefined) return;
    const braces = labels === '' ? '' : `{${labels}}`;
    this.#text += `dle_${name}${braces} ${Number(value)}\n`;
  }

  /** Writes a metric with one sample. Writes nothing if `value` is undefined. */
  metric(
    type: 'gauge' | 'counter' | 'histogram',
    name: string,
    help: string,
    value: number | boolean | Histogram | undefined,
  ): void {
    if (value === undefined) return;
    this.describe(name, type, help);
    if (value instanceof Histogram) value.write(this, name);
    else this.sample(name, value);
  }

  toString(): string {
    return this.#text;
  }
}

/** A histogram of durations. */
export class Histogram {
  readonly #counts = new Float64Array(BOUNDS.length + 1);
  #sum = 0;

  /** The sum of all durations, in seconds. */
  get sum(): number {
    return this.#sum;
  }

  /** Adds a duration in milliseconds, `count` times. */
  observe(ms: number, count = 1): void {
    let bucket = 0;
    let above = BOUNDS.length;
    while (bucket < above) {
      const middle = (bucket + above) >>> 1;
      if (ms > BOUNDS[middle]!) bucket = middle + 1;
      else above = middle;
    }
    this.#counts[bucket]! += count;
    this.#sum += (count * ms) / 1_000;
  }

  /** Adds the number of durations in each bucket to `counts`. */
  addTo(counts: Float64Array): void {
    for (let bucket = 0; bucket <= BOUNDS.length; bucket++)
      counts[bucket]! += this.#counts[bucket]!;
  }

  write(text: MetricsText, name: string, labels = ''): void {
    const before = labels === '' ? '' : `${labels},`;
    let count = 0;
    for (const [bucket, inBucket] of this.#counts.entries()) {
      count += inBucket;
      const bound = BOUNDS[bucket];
      if (bound !== undefined && !REPORTED.has(bucket % 10)) continue;
      const seconds = bound === undefined ? '+Inf' : bound / 1_000;
      text.sample(`${name}_bucket`, count, `${before}le="${seconds}"`);
    }
    text.sample(`${name}_sum`, this.#sum, labels);
    text.sample(`${name}_count`, count, labels);
  }
}

/** Returns an empty list of counts for `addTo`. */
export function noCounts(): Float64Array {
  return new Float64Array(BOUNDS.length + 1);
}

/**
 * Returns the duration in milliseconds that the given part of all durations does not exceed. It is
 * estimated within its bucket. Undefined if there are no durations.
 */
export function quantile(counts: Float64Array, part: number): number | undefined {
  let left = 0;
  for (const count of counts) left += count;
  left *= part;
  if (left === 0) return undefined;
  // All durations above the last bound count as that bound.
  for (let bucket = 0; bucket < BOUNDS.length; bucket++) {
    const count = counts[bucket]!;
    if (left <= count) {
      const lower = BOUNDS[bucket - 1] ?? 0;
      return lower + ((BOUNDS[bucket]! - lower) * left) / count;
    }
    left -= count;
  }
  return BOUNDS.at(-1);
}

export interface Scale {
  readonly ticks: readonly number[];
  /** Returns the place of a value, from 0 to 100. */
  readonly percent: (value: number) => number;
}

/** Most steps between the ticks of a linear scale. */
const STEPS = 6;

/** Returns a scale that includes zero and all `values`, with ticks at round numbers. */
export function linearScale(values: readonly number[]): Scale {
  const [least, most] = [Math.min(0, ...values), Math.max(0, ...values)];
  const rough = (most - least || 1) / STEPS;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10);
  const first = Math.floor(least / step);
  const last = Math.max(first + 1, Math.ceil(most / step));
  return {
    ticks: Array.from({ length: last - first + 1 }, (_, at) => (first + at) * step),
    percent: (value) => ((value / step - first) / (last - first)) * 100,
  };
}

/** Returns a scale with ticks at powers of ten. It ends a little beyond `values`. */
export function logScale(values: readonly number[]): Scale {
  const powers = values.filter((value) => value > 0).map(Math.log10);
  const first = Math.floor(Math.min(...powers));
  const end = Math.max(first + 1, Math.max(...powers) + 0.1);
  return {
    ticks: Array.from({ length: Math.floor(end) - first + 1 }, (_, at) => 10 ** (first + at)),
    percent: (value) => (Math.max(0, Math.log10(value) - first) / (end - first)) * 100,
  };
}

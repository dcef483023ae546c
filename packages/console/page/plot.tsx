import type { LatencyMinuteView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import UPlot, { type AlignedData, type Options, type Series } from 'uplot';
import { milliseconds } from './format';
import 'uplot/dist/uPlot.min.css';

const HEIGHT = 180;
const LOGARITHMIC = 3;
const HOUR_S = 3_600;
const TICKS_MS = [0.001, 0.01, 0.1, 1, 10, 100, 1_000, 10_000];
const DARK = window.matchMedia('(prefers-color-scheme: dark)');

interface PlotProps {
  readonly minutes: readonly LatencyMinuteView[];
}

/**
 * Plots p50 and p99 for each minute. A table beside it has the same numbers, for screen readers.
 */
export function Plot({ minutes }: PlotProps): JSX.Element {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(undefined);
  const data: AlignedData = [
    minutes.map(({ at }) => at / 1_000),
    minutes.map(({ p50 }) => p50 ?? null),
    minutes.map(({ p99 }) => p99 ?? null),
  ];
  const newest = useRef(data);
  newest.current = data;
  useEffect(() => {
    const parent = place.current!;
    const last = (): number => newest.current[0][newest.current[0].length - 1]!;
    const draw = (): void => {
      plot.current?.destroy();
      plot.current = new UPlot(optionsFor(parent, last), newest.current, parent);
    };
    draw();
    const resized = new ResizeObserver(() => {
      plot.current?.setSize({ width: parent.clientWidth, height: HEIGHT });
    });
    resized.observe(parent);
    DARK.addEventListener('change', draw);
    return () => {
      resized.disconnect();
      DARK.removeEventListener('change', draw);
      plot.current?.destroy();
    };
  }, []);
  useEffect(() => plot.current?.setData(data));
  return <div ref={place} class="plot" aria-hidden="true" />;
}

/**
 * Returns the options for uPlot. `last` returns the time of the last minute, because uPlot would
 * choose a wrong time axis for a single point.
 */
function optionsFor(parent: HTMLElement, last: () => number): Options {
  const style = getComputedStyle(parent);
  const grid = { stroke: style.borderColor, width: 1 };
  const axis = { stroke: style.color, grid, ticks: grid };
  const value = (_: UPlot, ms: number | null): string => milliseconds(ms ?? undefined);
  return {
    width: parent.clientWidth,
    height: HEIGHT,
    scales: {
      x: { range: () => [last() - HOUR_S, last()] },
      y: { distr: LOGARITHMIC, range: (_, min, max) => UPlot.rangeLog(min, max, 10, true) },
    },
    axes: [
      { ...axis, space: 80, values: (_, ticks) => ticks.map(timeOf) },
      {
        ...axis,
        size: 80,
        splits: (_, __, min, max) => TICKS_MS.filter((ms) => ms >= min && ms <= max),
        // By default, uPlot replaces some ticks of a logarithmic axis by null.
        filter: (_, ticks) => ticks,
        values: (_, ticks) => ticks.map((ms) => `${ms} ms`),
      },
    ],
    series: [
      { value: (_, seconds) => (seconds === null ? '-' : timeOf(seconds)) },
      { label: 'p50', ...lineIn('#4852fd'), value },
      { label: 'p99', ...lineIn('#cb2c00'), dash: [6, 4], value },
    ],
  };
}

/**
 * Returns the style of a line. It also draws points, because a minute between two idle ones would
 * otherwise be invisible.
 */
function lineIn(colour: string): Series {
  return { stroke: colour, width: 2, points: { show: true, size: 6, fill: colour } };
}

function timeOf(seconds: number): string {
  return new Date(seconds * 1_000).toLocaleTimeString([], { hour: '2-digit', minute: '2-digit' });
}

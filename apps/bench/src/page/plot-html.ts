import {
  type Bar,
  type Bars,
  type Lines,
  ownerOf,
  type Plot,
  type Point,
  type Series,
} from '../plots.js';
import { type Column, type Table, tableOf } from '../table.js';
import { each, escaped, folded, short, tableHtml } from './html.js';
import { linearScale, logScale } from './scale.js';

/** A line with more points has no dots. */
const MAX_DOTS = 30;
const EXACT = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 4 });

/** Returns a plot with its table. Sizes are percentages, so that it fits any width. */
export function plotHtml(plot: Plot): string {
  const [picture, table] =
    'bars' in plot ? [barsHtml(plot), barTable(plot)] : [linesHtml(plot), lineTable(plot)];
  const scale = 'isLog' in plot ? ', logarithmic scale' : '';
  return `<figure><figcaption><h3>${escaped(plot.title)}</h3><p>${escaped(plot.about)}</p>
<p class="unit">${escaped(plot.unit)}${scale} · ${plot.better} is better</p></figcaption>
${picture}${folded('Table', tableHtml(table))}</figure>\n`;
}

function barsHtml({ bars }: Bars): string {
  const most = Math.max(...bars.map(({ value }) => value));
  return each(bars, ({ name, value }) => {
    const width = ((value / most) * 100).toFixed(1);
    return `<div class="bar ${ownerOf(name)}"><span>${escaped(name)}</span><b>${short(value)}</b>
<i style="width:${width}%"></i></div>`;
  });
}

function linesHtml({ title, series, isLog, better, xLabel, mark }: Lines): string {
  const xs = xValuesOf(series);
  const scaleOf = isLog ? logScale : linearScale;
  const xScale = scaleOf(xs);
  const yScale = scaleOf(series.flatMap(({ points }) => points.map(([, y]) => y)));
  const xTicks = isLog ? xs : xScale.ticks;
  const x = (value: number): string => xScale.percent(value).toFixed(2);
  const y = (value: number): string => (100 - yScale.percent(value)).toFixed(2);

  const grid = each(yScale.ticks, (tick) => {
    return `<line x2="100%" y1="${y(tick)}%" y2="${y(tick)}%"/>
<text x="-8" y="${y(tick)}%" dy="4" text-anchor="end">${short(tick)}</text>`;
  });
  const below = (place: string, dy: number, text: string): string =>
    `<text x="${place}%" y="100%" dy="${dy}" text-anchor="middle">${escaped(text)}</text>`;
  const axis =
    each(xTicks, (tick) => below(x(tick), 18, (isLog ? EXACT.format : short)(tick))) +
    below('50', 36, xLabel);
  const event =
    mark &&
    `<line class="mark" x1="${x(mark.x)}%" x2="${x(mark.x)}%" y2="100%"/>
<text x="${x(mark.x)}%" dy="-5" text-anchor="middle">${escaped(mark.text)}</text>`;
  const lines = each(series, ({ name, points }, at) => {
    const dot = ([px, py]: Point): string =>
      `<circle cx="${x(px)}%" cy="${y(py)}%" r="4"><title>${escaped(name)}: ${EXACT.format(py)}</title></circle>`;
    return `<g class="${classOf(series, at)}">
<svg viewBox="0 0 100 100" preserveAspectRatio="none">
<polyline points="${points.map(([px, py]) => `${x(px)},${y(py)}`).join(' ')}"/></svg>
${points.length > MAX_DOTS ? '' : each(points, dot)}</g>`;
  });
  const legend = each(series, ({ name, points }, at) => {
    // The legend shows the best value, because values are hard to read from a logarithmic scale.
    const best = (better === 'higher' ? Math.max : Math.min)(...points.map(([, value]) => value));
    const value = isLog ? `: at best <b>${short(best)}</b>` : '';
    return `<li class="${classOf(series, at)}">${escaped(name)}${value}</li>`;
  });
  return `<ul class="legend">${legend}</ul><div class="lines">
<svg role="img" aria-label="${escaped(title)}">${grid}${axis}${event ?? ''}${lines}</svg></div>`;
}

/**
 * Returns the CSS classes of a series: its `ownerOf`, and its number among the series of this
 * owner.
 */
function classOf(series: readonly Series[], at: number): string {
  const owners = series.slice(0, at + 1).map(({ name }) => ownerOf(name));
  return `${owners[at]} n${owners.filter((owner) => owner === owners[at]).length}`;
}

function xValuesOf(series: readonly Series[]): number[] {
  const all = series.flatMap(({ points }) => points.map(([x]) => x));
  return [...new Set(all)].sort((left, right) => left - right);
}

function barTable({ bars, unit }: Bars): Table {
  const columns: Column<Bar>[] = [
    { heading: 'subject', cell: ({ name }) => name, isText: true },
    { heading: unit, cell: ({ value }) => EXACT.format(value) },
  ];
  return tableOf('bars', columns, bars);
}

function lineTable({ series, xLabel, unit }: Lines): Table {
  const columns = series.map(({ name, points }): Column<number> => {
    const ys = new Map(points);
    const cell = (x: number): string => (ys.has(x) ? EXACT.format(ys.get(x)!) : '');
    return { heading: `${name} (${unit})`, cell };
  });
  return tableOf(
    'points',
    [{ heading: xLabel, cell: EXACT.format }, ...columns],
    xValuesOf(series),
  );
}

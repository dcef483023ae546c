import type { Part } from '../all.js';
import { machineInWords } from '../machine.js';
import { addonInWords, type Report } from '../report.js';
import { reachedInWords, targetTable } from '../targets.js';
import { each, escaped, folded, tableHtml } from './html.js';
import { plotHtml } from './plot-html.js';
import { STYLE } from './style.js';

const HEADINGS: Readonly<Record<Part['bench'], string>> = {
  store: 'One store',
  cluster: 'Three nodes',
  fleet: 'Many clients, cold and large',
  latency: 'Latency and failover',
  storage: 'Beside other stores',
  growth: 'Growth',
  redis: 'Beside Redis',
  compare: 'Two builds',
  grown: 'A grown cluster',
  counts: 'The work of one call',
  soak: 'Memory in a long run',
  operations: 'TLS and restarts',
  zones: 'Across zones',
};

/** Returns one page that needs no other file and no script. */
export function renderPage(parts: readonly Part[]): string {
  const machine = parts.find(({ report }) => report !== undefined)?.report?.machine;
  const links = each(parts, ({ bench }) => `<a href="#${bench}">${HEADINGS[bench]}</a>`);
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>dle benchmarks</title><style>${STYLE}</style></head>
<body><header><h1>dle benchmarks</h1>
<p>dle is a replicated key-value engine. All figures come from one run on one machine, which the
clients and the nodes share. Other products do the same work in alternating rounds. A <em>limit</em>
is the same work without a store or without consensus.</p>
<p>${machine === undefined ? '' : escaped(machineInWords(machine))}</p>
${parts.length > 1 ? `<nav>${links}</nav>` : ''}</header>
<main>${each(parts, sectionOf)}</main></body></html>
`;
}

function sectionOf({ bench, report, error }: Part): string {
  const failures = [...(report?.failures ?? []), ...(error === undefined ? [] : [error])];
  return `<section id="${bench}"><h2>${HEADINGS[bench]}</h2>
${each(failures, (failure) => `<p class="failure">Not complete: ${escaped(failure)}</p>`)}
${report === undefined ? '' : reportHtml(report)}</section>\n`;
}

function reportHtml({ title, addon, plots, tables, targets, notes }: Report): string {
  const subtitle = addon === undefined ? title : `${title}; ${addonInWords(addon)}`;
  const reached = folded(reachedInWords(targets), tableHtml(targetTable(targets)));
  return `<p>${escaped(subtitle)}</p><div class="plots">${each(plots, plotHtml)}</div>
${folded('All figures', each(tables, tableHtml))}${targets.length > 0 ? reached : ''}
<p class="notes">${escaped(notes.join(' '))}</p>`;
}

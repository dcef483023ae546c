import { styleText } from 'node:util';
import { type Finding, refusalIn, statusOf } from '../survey/survey.js';

const HEADINGS = 'id address role member term commit applied lag keys leader'.split(' ');

/** Cells that are coloured on a terminal. */
const COLOURS: Readonly<Record<string, 'green' | 'red'>> = {
  leader: 'green',
  'voter, leads': 'green',
  unreachable: 'red',
};

/** Formats a table with aligned columns. */
export function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = headings.map((heading, column) =>
    Math.max(heading.length, ...rows.map((cells) => cells[column]!.length)),
  );
  const lineOf = (cells: readonly string[], style: (cell: string) => string): string => {
    const padded = cells.map(
      (cell, column) => style(cell) + ' '.repeat(widths[column]! - cell.length),
    );
    return `${padded.join('  ').trimEnd()}\n`;
  };
  return lineOf(headings, bold) + rows.map((cells) => lineOf(cells, coloured)).join('');
}

function bold(heading: string): string {
  return styleText('bold', heading, { stream: process.stdout });
}

function coloured(cell: string): string {
  const colour = Object.hasOwn(COLOURS, cell) ? COLOURS[cell] : undefined;
  return colour === undefined ? cell : styleText(colour, cell, { stream: process.stdout });
}

/**
 * Formats one line per node, with a dash for unknown values. The lag is taken from the leader.
 * Versions are shown if they differ.
 */
export function statusTable(findings: readonly Finding[], leader: number | undefined): string {
  const members = new Map(statusOf(findings, leader)?.members.map((member) => [member.id, member]));
  const rows = findings.map((finding) => {
    const { node, address, status } = finding;
    const member = node === undefined ? undefined : members.get(node);
    const { kind = '-', lag } = member ?? {};
    if (status === undefined) {
      const state = refusalIn(finding.error) ? 'refuses' : 'unreachable';
      return [cell(node), address, state, kind, '-', '-', '-', cell(lag), '-', '-'];
    }
    const { role, term, commit, applied, keys } = status;
    const numbers = [term, commit, applied, lag, keys, status.leader];
    return [cell(node), address, role, kind, ...numbers.map(cell)];
  });
  const headings = [...HEADINGS];
  const addColumn = (heading: string, values: readonly (number | string | undefined)[]): void => {
    headings.push(heading);
    for (const [index, cells] of rows.entries()) cells.push(cell(values[index]));
  };
  const versions = findings.map(({ status }) => status?.version);
  const pids = findings.map(({ status }) => status?.pid);
  if (new Set(versions.filter(Boolean)).size > 1) addColumn('version', versions);
  if (pids.some((pid) => pid !== undefined)) addColumn('pid', pids);
  return table(headings, rows);
}

function cell(value: number | string | undefined): string {
  return value === undefined ? '-' : String(value);
}

import type { Table } from '../table.js';

const SHORT_NUMBER = new Intl.NumberFormat('en-US', {
  notation: 'compact',
  maximumSignificantDigits: 3,
});

export function escaped(text: string): string {
  return text.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

export function each<Item>(
  items: readonly Item[],
  html: (item: Item, at: number) => string,
): string {
  return items.map(html).join('');
}

/** Returns a number with three digits, such as 1.25M. */
export function short(value: number): string {
  return SHORT_NUMBER.format(value).replace('K', 'k');
}

export function tableHtml({ cells: [headings, ...rows], isText }: Table): string {
  const line = (tag: string, cells: readonly string[]): string => {
    const cell = (text: string, at: number): string =>
      `<${tag}${isText[at] ? ' class="text"' : ''}>${escaped(text)}</${tag}>`;
    return `<tr>${each(cells, cell)}</tr>`;
  };
  const body = each(rows, (row) => line('td', row));
  return `<div class="scroll" tabindex="0"><table>${line('th', headings!)}${body}</table></div>`;
}

export function folded(summary: string, html: string): string {
  return `<details><summary>${escaped(summary)}</summary>${html}</details>`;
}

import { readFileSync, writeFileSync } from 'node:fs';

/** The text of a page after this comment is generated. The text before it is written by hand. */
const MARKER = /^<!-- The rest of this page is generated\b.*-->\n/m;

/** What a test says when the generated part of a page is out of date. */
export const HOW_TO_RENEW = 'the page is out of date: run this test with DLE_UPDATE=1 to renew it';

/**
 * Returns the generated part of a page of the manual, for a test to compare with `expected`. With
 * `DLE_UPDATE=1`, it first writes `expected` into the page.
 */
export function generatedPartOf(name: string, expected: string): string {
  const file = new URL(`../../../docs/${name}`, import.meta.url);
  const page = readFileSync(file, 'utf8');
  const marker = MARKER.exec(page);
  if (marker === null) throw new Error(`docs/${name} has no comment that matches ${MARKER}`);
  const start = marker.index + marker[0].length;
  if (process.env.DLE_UPDATE !== '1') return page.slice(start);
  writeFileSync(file, page.slice(0, start) + expected);
  return expected;
}

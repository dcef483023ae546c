import { createHash } from 'node:crypto';

export const noise = (seed: number | string, bytes: number): Buffer =>
  createHash('shake128', { outputLength: bytes }).update(`${seed}`).digest();

const constants = new Map<number, string>();

/** A row of a table. Only a dictionary with another row of that table makes it smaller. */
export function rowOf(table: number, n: number): string {
  if (!constants.has(table)) constants.set(table, noise(`table ${table}`, 300).toString('base64'));
  return `{"id":${n},"total":${Math.imul(n, 2654435761) >>> 0},"data":"${constants.get(table)}"}`;
}

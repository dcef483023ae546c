import type { Load } from './loads.js';

type Row = readonly [
  mib: 256 | 512,
  hasTls: boolean,
  Load['connections'],
  Load['depth'],
  Load['traffic'],
  Load['reader'],
  Load['port'],
  Load['at'],
];

/** Without a limit for garbage, these loads kill a node. */
const FATAL: readonly Row[] = [
  [256, false, 100, 1, 'large replies', 'fast', 'redis', 'follower'],
  [256, false, 100, 1, 'large replies', 'gone', 'native', 'leader'],
  [256, false, 4_000, 256, 'large requests', 'fast', 'redis', 'leader'],
];

/** Each pair of values from two columns occurs in some row. */
const TABLE: readonly Row[] = [
  ...FATAL,
  [256, false, 1, 1, 'small', 'slow', 'redis', 'follower'],
  [256, true, 1, 256, 'large replies', 'fast', 'native', 'follower'],
  [256, true, 100, 1, 'large requests', 'gone', 'redis', 'follower'],
  [256, true, 4_000, 256, 'small', 'gone', 'native', 'follower'],
  [512, false, 1, 1, 'small', 'gone', 'redis', 'follower'],
  [512, false, 100, 1, 'small', 'fast', 'redis', 'leader'],
  [512, false, 4_000, 1, 'large replies', 'slow', 'redis', 'follower'],
  [512, true, 1, 256, 'large requests', 'slow', 'native', 'leader'],
  [512, true, 100, 256, 'large replies', 'slow', 'native', 'follower'],
];

/** Returns the tag of the test of a load. */
export function tagOf(mib: number, hasTls: boolean, load: Load): 'long' | 'release' | 'soak' {
  const isThis = (row: Row) => `${row}` === `${[mib, hasTls, ...Object.values(load)]}`;
  return FATAL.some(isThis) ? 'long' : TABLE.some(isThis) ? 'release' : 'soak';
}

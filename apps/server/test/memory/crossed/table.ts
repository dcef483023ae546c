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

/** The loads of CI. Each pair of values from two columns occurs in some row. */
const TABLE: readonly Row[] = [
  // Without a limit for garbage, the first three kill a node.
  [256, false, 100, 1, 'large replies', 'fast', 'redis', 'follower'],
  [256, false, 100, 1, 'large replies', 'gone', 'native', 'leader'],
  [256, false, 4_000, 256, 'large requests', 'fast', 'redis', 'leader'],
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

export function isInTable(mib: number, hasTls: boolean, load: Load): boolean {
  return TABLE.some((row) => `${row}` === `${[mib, hasTls, ...Object.values(load)]}`);
}

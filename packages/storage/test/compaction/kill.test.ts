// @module-tag long

import { rounds } from '@dle/common/test-support';
import { it } from 'vitest';
import { killWriters } from '../support/victim.js';

const KILLS = rounds(4);

it(
  `has all acknowledged writes after ${KILLS} kills of a process that writes and compacts`,
  () => killWriters(KILLS, true),
  KILLS * 10_000,
);

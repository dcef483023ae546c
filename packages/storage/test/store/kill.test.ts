// @module-tag long

import { rounds } from '@dle/common/test-support';
import { it } from 'vitest';
import { killWriters } from '../support/victim.js';

const KILLS = rounds(5);

it(
  `has all acknowledged writes after ${KILLS} kills of the writing process`,
  () => killWriters(KILLS, false),
  KILLS * 5_000,
);

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import type {} from './support/guard-types.js';

it('the types refuse an undefined guard, also without exactOptionalPropertyTypes', () => {
  const flags = '--ignoreConfig --noEmit --strict --skipLibCheck --module nodenext --types node';
  const words = [...flags.split(' '), 'test/support/guard-types.ts'];
  const { status, stdout } = spawnSync('../../node_modules/.bin/tsc', words, { encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});

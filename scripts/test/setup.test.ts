import { expect, test } from 'vitest';
import { checkNodeVersion } from '../setup.mjs';

test.each(['26.15.0', '27.0.0', '100.1.0'])('Node %s is accepted', (version) => {
  checkNodeVersion(version);
});

test.each(['26.9.0', '24.24.0', '9.99.9'])('Node %s is refused in one line', (version) => {
  expect(() => checkNodeVersion(version)).toThrow(
    `dle needs Node 26.15 or newer, but this is Node ${version}.`,
  );
});

import { expect, test } from 'vitest';
import { checkNodeVersion } from '../setup.mjs';

test.each(['20.19.0', '20.20.2', '22.12.0', '23.0.0', '100.1.0'])(
  'Node %s is accepted',
  (version) => {
    checkNodeVersion(version);
  },
);

test.each(['22.11.0', '22.0.0', '21.7.3', '21.19.0', '20.18.9', '18.20.0', '9.99.9'])(
  'Node %s is refused with a message of one line',
  (version) => {
    expect(() => checkNodeVersion(version)).toThrow(
      `dle needs Node 22.12 or newer, or Node 20 from 20.19 on; this is Node ${version}.`,
    );
  },
);

import { expect, test } from 'vitest';
import { startPort } from './support.js';

test.for([
  [{}, false],
  [{ hasClock: true }, true],
  [{ supportsLevel5: true }, true],
])('a backend with %j runs TIME as a step: %s', async ([members, isStep]) => {
  const sent: string[] = [];
  const { connect } = await startPort({
    ...(members as object),
    run: (steps, _options, done) => {
      sent.push(...steps.map(({ commands }) => `${commands[0]}`));
      done(steps.map(() => Buffer.from('+OK\r\n')));
    },
  });
  await (await connect()).send([[Buffer.from('TIME')]]);
  expect(sent.includes('TIME')).toBe(isStep);
});

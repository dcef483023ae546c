import { expect, test } from 'vitest';
import { startPort } from './support.js';

test.for([
  [undefined, ['SET']],
  [true, ['SET', 'PUBLISH']],
] as const)(
  'with publishesInSteps %s, a transaction runs %j',
  async ([publishesInSteps, names]) => {
    const sent: string[] = [];
    const { connect } = await startPort({
      publishesInSteps,
      run: (steps, _options, done) => {
        sent.push(...steps.flatMap(({ commands }) => commands.map(([name]) => `${name}`)));
        const replyTo = (count: number) => Buffer.from(`*${count}\r\n${'+OK\r\n'.repeat(count)}`);
        done(steps.map(({ commands }) => replyTo(commands.length)));
      },
    } as Parameters<typeof startPort>[0]);
    const lines = ['MULTI', 'SET k v', 'PUBLISH c m', 'EXEC'];
    await (await connect()).send(
      lines.map((line) => line.split(' ').map((one) => Buffer.from(one))),
    );
    expect(sent).toEqual(names);
  },
);

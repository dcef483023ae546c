import { expect, it, onTestFinished, vi } from 'vitest';
import { parseFlags } from '../src/flags.js';
import { commandLine, listOption } from '../src/index.js';
import { switchOption, textOption } from '../src/options.js';

function warnings(): string[] {
  const lines: string[] = [];
  const write = vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    lines.push(/--.*/.exec(`${text}`)![0]);
    return true;
  });
  onTestFinished(() => write.mockRestore());
  return lines;
}

const TWICE = 'is given 2 times, and only the last one counts';

it.for<[string, object, string?]>([
  ['--data-dir a --dataDir=b', { 'data-dir': 'b' }, `--data-dir ${TWICE}`],
  ['--data-dir a --data-dir=a', { 'data-dir': 'a' }],
  ['--verify --verify true --verify=true', { verify: true }],
  ['--verify --verify false', { verify: false }, `--verify ${TWICE}`],
  [
    '--verify=yes',
    { verify: false },
    '--verify=yes turns the option off: write --verify alone to turn it on',
  ],
  ['--match a* k --match=b=c --match - --match -1', { key: 'k', match: ['a*', 'b=c', '-', '-1'] }],
  ['--match= --match="a"', { match: ['', 'a'] }],
  ['--key a', { key: 'a' }],
  ['b --key a', { key: 'b' }, '--key has no effect, because the argument <key> is given too'],
  ['--timeout 1', {}, '--timeout has no effect on this command'],
  ['--data-dir a -- --data-dir=b', { 'data-dir': 'a', key: '--data-dir=b' }],
])('drops nothing of "%s" without a warning', async ([text, expected, warning]) => {
  const said = warnings();
  const handler = vi.fn();
  await commandLine('tool', ['keys', 'copy', ...text.split(' ')])
    .option('timeout', textOption(''))
    .command('keys <command>', '', (outer) =>
      outer.command(
        'copy [key]',
        '',
        (inner) =>
          inner
            .hide('timeout')
            .positional('key', { type: 'string' })
            .options({ 'data-dir': textOption(''), verify: switchOption('') })
            .option('match', listOption('')),
        handler,
      ),
    )
    .parseAsync();
  expect(handler.mock.calls).toMatchObject([[expected]]);
  expect(said).toEqual(warning === undefined ? [] : [warning]);
});

it('warns of a repeated flag of a developer tool', () => {
  const said = warnings();
  const { values } = parseFlags({
    args: '--seed 1 --seed=2 --only a --only b --trace --trace'.split(' '),
    options: {
      seed: { type: 'string' },
      only: { type: 'string', multiple: true },
      trace: { type: 'boolean' },
    },
  });
  expect(values).toEqual({ seed: '2', only: ['a', 'b'], trace: true });
  expect(said).toEqual([`--seed ${TWICE}`]);
});

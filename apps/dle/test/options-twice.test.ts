// @module-tag long

/** Finds all commands and their options in the help, and gives each option twice. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const ADDING =
  / --redis-(redeliver|at-most-once|master-names)$|^dle (?:(?:im|ex)port-redis --(?:match|database)|role set --(?:read|write|database))$/;

interface Command {
  /** The words in front of the operands. */
  readonly words: readonly string[];
  readonly operands: readonly string[];
  readonly options: readonly { readonly flag: string; readonly isSwitch: boolean }[];
}

function run([program, ...words]: readonly string[]) {
  const path = program === 'bench' ? '../../bench/dist/main.js' : `../bin/${program}.js`;
  const script = fileURLToPath(new URL(path, import.meta.url));
  return spawnSync(process.execPath, [script, ...words], { encoding: 'utf8' });
}

function* commandsOf(words: readonly string[], hasOwnOptions = false): Generator<Command> {
  const help = run([...words, '--help']).stdout;
  const [, list = ''] = /^Commands:\n(.*?)\n\n/ms.exec(help) ?? [];
  const names = hasOwnOptions ? [] : list.matchAll(RegExp(`^  ${words.join(' ')} ([\\w-]+)`, 'gm'));
  for (const [, name] of names) yield* commandsOf([...words, name!]);
  if (list !== '' && !hasOwnOptions) return;
  const options = help
    .split(/^ {2}(?=--[\w-]+ {2})/m)
    .slice(1)
    .map((text) => ({ flag: text.split(' ')[0]!, isSwitch: text.includes('[boolean]') }))
    .filter(({ flag }) => flag !== '--help' && flag !== '--version');
  yield { words, operands: help.split('\n')[0]!.match(/<[\w.-]+>/g) ?? [], options };
}

/** An unknown option ends the command before it does anything. */
function twice({ words, operands }: Command, options: Command['options']) {
  const flags = options.flatMap(({ flag, isSwitch }) =>
    isSwitch ? [flag, `${flag}=false`] : [flag, '1', `${flag}=2`],
  );
  return run([...words, ...operands, ...flags, '--unknown']);
}

function warnedIn(stderr: string): string[] {
  return stderr.match(/--[\w-]+(?= is given \d times, and only the last one counts\n)/g) ?? [];
}

it.for([
  { words: ['dle'], least: 30 },
  { words: ['dle', 'lock', '--list'], least: 1 },
  { words: ['dle-store', 'DIR'], least: 12 },
  { words: ['bench'], least: 1 },
])('$words warns of each option that does not add up', { tags: 'release' }, ({ words, least }) => {
  const commands = [...commandsOf(words, least === 1)];
  expect(commands.length).toBeGreaterThanOrEqual(least);
  for (const command of commands) {
    const name = command.words.join(' ');
    const flags = command.options.map(({ flag }) => flag);
    expect(flags.length > 0, name).toBe(name !== 'dle completion');
    const { stderr, status } = twice(command, command.options);
    const expected = flags.filter((flag) => !ADDING.test(`${name} ${flag}`));
    expect(warnedIn(stderr).sort(), name).toEqual(expected.sort());
    expect(status, name).toBe(2);
  }
});

it('dle-server refuses each second value, and warns of each switch', { tags: 'release' }, () => {
  const [command] = commandsOf(['dle-server', 'recover'], true);
  const switches = command!.options.filter(({ isSwitch }) => isSwitch);
  expect(warnedIn(twice(command!, switches).stderr)).toEqual(switches.map(({ flag }) => flag));
  const others = command!.options.filter(({ isSwitch }) => !isSwitch);
  expect(Math.min(switches.length, others.length)).toBeGreaterThan(3);
  for (const option of others.filter(({ flag }) => !ADDING.test(`dle-server ${flag}`))) {
    const { stderr, status } = twice({ ...command!, words: ['dle-server'] }, [option]);
    expect(stderr).toContain(`${option.flag} is given 2 times; see`);
    expect(status).toBe(2);
  }
});

it('a command warns of an option of the cluster that it does not use', () => {
  for (const words of [['up'], ['restore', 'file']]) {
    const { stderr } = run(['dle', ...words, '--tls', '--endpoints', '127.0.0.1:1', '--unknown']);
    expect(stderr.match(/\S+(?= has no effect on this command)/g)).toEqual([
      '--tls',
      '--endpoints',
    ]);
  }
});

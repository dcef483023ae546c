/** Generates docs/redis-commands.md from the table in which the port looks up commands. */
import { generatedPartOf, HOW_TO_RENEW } from '@dle/harness';
import { expect, test } from 'vitest';
import { docsOf } from '../src/port/catalog/command-docs.js';
import { CommandList, type Listed } from '../src/port/catalog/command-list.js';
import { syntaxOf } from '../src/port/catalog/command-syntax.js';
import { COMMANDS } from '../src/port/connection/commands.js';
import { decode } from './command-store.js';
import { send, startPort } from './support.js';

/** The headings of the page, by the group that `COMMAND DOCS` reports. */
const HEADINGS: Readonly<Record<string, string>> = {
  generic: 'Keys',
  string: 'Strings',
  bitmap: 'Bitmaps',
  hash: 'Hashes',
  list: 'Lists',
  set: 'Sets',
  'sorted-set': 'Sorted sets',
  stream: 'Streams',
  hyperloglog: 'HyperLogLog',
  geo: 'Geo',
  scripting: 'Scripts',
  transactions: 'Transactions',
  pubsub: 'Pub/sub',
  connection: 'Connections',
  server: 'Server',
};

/** The commands that the table has only to answer with an error, each with valid arguments. */
const REFUSED: Readonly<Record<string, string>> = {
  asking: 'ASKING',
  cluster: 'CLUSTER INFO',
  'config|rewrite': 'CONFIG REWRITE',
  'latency|graph': 'LATENCY GRAPH command',
  migrate: 'MIGRATE host 6379 key 0 1000',
  readonly: 'READONLY',
  readwrite: 'READWRITE',
};

function groupOf(command: Listed): string {
  const fields = decode(docsOf(command, 2)) as string[];
  return fields[fields.indexOf('group') + 1]!;
}

function titleOf(name: string): string {
  return name.replace('|', ' ').toUpperCase();
}

function lineOf({ name, facts }: Listed): string {
  const takesArguments = facts.arity !== name.split('|').length;
  return `${titleOf(name)} ${syntaxOf(name) || (takesArguments ? '…' : '')}`.trimEnd();
}

function section(heading: string, lines: readonly string[]): string {
  return `\n## ${heading}\n\n\`\`\`text\n${lines.toSorted().join('\n')}\n\`\`\`\n`;
}

test('docs/redis-commands.md lists each command', () => {
  const commands = new CommandList(COMMANDS.rows).commands
    // Of the commands with subcommands, only `COMMAND` also works without one.
    .flatMap((one) =>
      (one.facts.arity < -1 && one.subcommands.length > 0 ? [] : [one]).concat(one.subcommands),
    )
    .filter(({ name }) => !name.endsWith('|help') && !(name in REFUSED));
  expect(commands.map(groupOf).filter((group) => !(group in HEADINGS))).toEqual([]);
  const sections = Object.entries(HEADINGS).map(([group, heading]) =>
    section(heading, commands.filter((one) => groupOf(one) === group).map(lineOf)),
  );
  const refused = section('Commands that always get an error', Object.keys(REFUSED).map(titleOf));
  const text = sections.join('') + refused;
  expect(generatedPartOf('redis-commands.md', text), HOW_TO_RENEW).toBe(text);
});

test('the commands that the page lists as refused get an error', async () => {
  const client = await (await startPort()).connect();
  for (const reply of await send(client, ...Object.values(REFUSED))) {
    expect(reply).toMatch(/^-ERR (?!unknown|wrong number)/);
  }
});

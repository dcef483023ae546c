/** Compares the tables of the manual with the code. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { Client, createNode, LogStore, utf8 } from '../dist/index.js';
import { read, rowsOf } from './support/tables.js';

/** Returns the names in a cell: `put` for "`put(key, value)`". */
const namesIn = (cell = ''): string[] => cell.match(/(?<=(?:^|\s)`)[\w-]+/g) ?? [];

const namesOf = (rows: string[][]): string[] => rows.flatMap(([cell]) => namesIn(cell)).sort();

type Call = (options: never) => unknown;

/** Returns the options that a call lists when it refuses an unknown one. */
async function optionsOf(call: Call): Promise<string[]> {
  const attempt = async () => call({ 'no such option': true } as never);
  const message = await attempt().then(String, (error: Error) => error.message);
  expect(message).toContain('the options are: ');
  return message.split('the options are: ')[1]!.split(', ').sort();
}

/** It never connects, because each call is refused first. */
function newClient(): Client {
  const client = new Client('127.0.0.1:1');
  onTestFinished(() => client.close());
  return client;
}

/** Reads numbers such as `1,000`, `64 MiB` and `64MB`. */
function numberIn(cell = ''): number | undefined {
  const [, digits, unit] = /^([\d,]+)( MiB|MB)?$/.exec(cell) ?? [];
  return digits ? Number(digits.replaceAll(',', '')) * (unit ? 2 ** 20 : 1) : undefined;
}

/** Returns the default in `{ name = 5 }` or `name ?? CONSTANT`. Defaults are not exported. */
function defaultIn(source: string, name: string): number | undefined {
  const value = new RegExp(`\\b${name}(?:: number)? (?:=|\\?\\?) (\\d[\\d_ *]*|[A-Z_]+\\b)`);
  const text = value.exec(source)?.[1];
  if (text === undefined) return undefined;
  if (/^[A-Z]/.test(text)) return defaultIn(source, text);
  return text.split('*').reduce((all, factor) => all * Number(factor.replaceAll('_', '')), 1);
}

const MACHINE = { apply: () => {}, snapshot: () => '', restore: () => {} };

const TABLES: { page: string; title: string; call: Call; defaults?: string[] }[] = [
  {
    page: 'client.md',
    title: 'option of the client',
    call: (options) => new Client(options),
    defaults: ['client/src/base/client-options.ts'],
  },
  {
    page: 'watch.md',
    title: 'option of `watch`',
    call: (options) => newClient().watch({}, options).next(),
  },
  {
    page: 'jobs.md',
    title: 'option of `add`',
    call: (options) => newClient().queue('name', utf8).add('', options),
    defaults: ['client/src/queue/queue.ts'],
  },
  {
    page: 'jobs.md',
    title: 'option of `work`',
    call: (options) =>
      newClient()
        .queue('name', utf8)
        .work(() => {}, options),
    defaults: ['client/src/queue/queue.ts'],
  },
  {
    page: 'replicate.md',
    title: 'option of `replicate`',
    call: (options) => newClient().replicate('name', MACHINE, options),
    defaults: ['client/src/replicate/machine-copy.ts'],
  },
  {
    page: 'store.md',
    title: 'option of `open`',
    call: (options) => LogStore.open('never-created', options),
    defaults: [
      'storage/src/store/store-parts.ts',
      'storage/src/log/log.ts',
      'storage/src/shared/limits.ts',
    ],
  },
];

it.each(TABLES)('$page has each $title', async ({ page, title, call, defaults = [] }) => {
  const rows = rowsOf(page, title);
  expect(namesOf(rows)).toEqual(await optionsOf(call));
  const source = defaults.map((file) => read(`packages/${file}`)).join('\n');
  for (const [name, cell] of rows.filter(([, cell]) => numberIn(cell) !== undefined)) {
    expect(numberIn(cell), name).toBe(defaultIn(source, namesIn(name)[0]!));
  }
});

it('errors.md says for each code whether a retry is safe', () => {
  const codesIn = (text: string) => text.match(/DLE_[A-Z_]+/g)!.sort();
  const rows = rowsOf('errors.md', 'is a retry safe?').map(([, codes]) => codes);
  const headings = read('docs/errors.md').match(/^## DLE_.*/gm)!;
  expect(codesIn(rows.join())).toEqual(codesIn(headings.join()));
});

describe('client.md', () => {
  const CALLS: Record<string, Call> = {
    put: (options) => newClient().put('key', '', options),
    del: (options) => newClient().del('key', options),
    get: (options) => newClient().get('key', options),
    range: (options) => newClient().range({}, options).next(),
    dump: (options) => newClient().dump(options).next(),
    deleteRange: (options) => newClient().deleteRange({ prefix: 'key' }, options),
    update: (options) => newClient().update('key', (value) => value, options),
    increment: (options) => newClient().increment('key', 1, options),
    txn: (options) => newClient().txn({ do: [{ del: 'key' }] }, options),
    lock: (options) => newClient().lock('key', options),
  };
  const GROUPS: Record<string, string[]> = {
    'all calls': Object.keys(CALLS),
    reads: ['get', 'range', 'dump'],
  };

  it.each(Object.keys(CALLS))('has the options of %s', async (name) => {
    const rows = rowsOf('client.md', 'option of a call').filter(([, calls]) =>
      (GROUPS[calls!] ?? namesIn(calls)).includes(name),
    );
    expect(namesOf(rows)).toEqual(await optionsOf(CALLS[name]!));
  });

  it('has each call', () => {
    const methods = Object.getOwnPropertyNames(Client.prototype);
    const all = new Set([...methods, ...Object.keys(newClient())]);
    all.delete('constructor');
    expect(namesOf(rowsOf('client.md', 'call'))).toEqual([...all].sort());
  });
});

describe('the settings in commands.md', () => {
  const rows = rowsOf('commands.md', 'setting');
  const fieldOf = (name: string): string =>
    name.replace(/^--/, '').replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  const fields = namesOf(rows).map(fieldOf).sort();
  const without = (...names: string[]) => fields.filter((name) => !names.includes(name));

  // A test of the server compares the schema with the code.
  it('are those of dle-server, with their defaults', () => {
    const { $schema: _, ...settings } = JSON.parse(read('docs/config.schema.json')).properties;
    expect(without('config', 'check')).toEqual(Object.keys(settings).sort());
    for (const [names, cell] of rows) {
      const setting = settings[fieldOf(namesIn(names)[0]!)];
      const value = setting?.default ?? setting?.anyOf?.[0].default;
      const asSwitch = value ? 'on' : 'off';
      const shown = typeof value === 'boolean' ? asSwitch : Array.isArray(value) ? 'none' : value;
      if (shown !== undefined) expect(numberIn(cell) ?? cell, names).toBe(shown);
    }
  });

  it('are those of createNode, except for the ones that operate.md names', async () => {
    const except = /in\s+camel\s+case,\s+except([^.]+)\./.exec(read('docs/operate.md'))![1];
    expect(without(...namesIn(except))).toEqual(await optionsOf(createNode));
  });
});

// @module-tag long

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { inspect } from 'node:util';
import { UsageError } from '@dle/cli-kit';
import { DleError } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { HOW_TO_RENEW } from '@dle/harness';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { describeConfiguration, readConfiguration } from '../../src/cli/configuration.js';
import { withOwner } from '../../src/cli/owner.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { configurationSchema } from './configuration-schema.js';

const SCHEMA = new URL('../../../../docs/config.schema.json', import.meta.url);
const PROGRAM = join(import.meta.dirname, '../../bin/dle-server.js');

let directory: string;
let file: string;

beforeEach(() => {
  directory = temporaryFolder(onTestFinished);
  file = join(directory, 'dle.json');
});

function refusal(...given: Parameters<typeof readConfiguration>): Promise<string> {
  return readConfiguration(...given).then(
    () => 'taken',
    (error: Error & { advice?: string }) => error.message + (error.advice ?? ''),
  );
}

describe('a setting', () => {
  it('comes from its flag, then its variable, then the file', async () => {
    writeFileSync(file, '{ "port": 1, "host": "::1", "segmentSize": "1MB", "join": true }');
    const { settings, sources } = await readConfiguration(
      { config: file, port: 3 },
      { DLE_PORT: '2', DLE_HOST: '127.0.0.2', DLE_LOG_LEVEL: 'warn' },
    );
    expect(settings).toMatchObject({ port: 3, host: '127.0.0.2', segmentSize: 1024 ** 2 });
    expect(settings).toMatchObject({ join: true, logLevel: 'warn', id: 1 });
    expect(sources).toMatchObject({ port: 'flag', host: 'variable', join: 'file', id: 'default' });
  });

  it('adds up the prefixes of several flags and of commas', () => {
    const flags = ['--redis-redeliver', 'queue:,007', '--redis-redeliver', 'celery', '--check'];
    const shown = execFileSync(process.execPath, [PROGRAM, '--data-dir', directory, ...flags]);
    expect(`${shown}`).toMatch(/queue:\W+007\W+celery/);
  });

  it('is named after its source in an error message', async () => {
    writeFileSync(file, '{ "port": "x" }');
    expect(await refusal({ config: file }, {})).toContain(`port in ${file} must be a whole number`);
    expect(await refusal({}, { DLE_PORT: 'x' })).toContain('DLE_PORT must be a whole number');
    expect(await refusal({ port: 'x' }, {})).toContain('--port must be a whole number');
    expect(await refusal({}, { DLE_JOIN: 'maybe' })).toBe(
      "DLE_JOIN must be true or false, not 'maybe'",
    );
  });
});

describe('a file with settings', () => {
  it.each([
    ['a byte order mark', '\ufeff{"port":7}'],
    ['UTF-16', Buffer.concat([Buffer.from([0xff, 0xfe]), Buffer.from('{"port":7}', 'utf16le')])],
    ['Windows line ends', '{\r\n  "port": 7\r\n}\r\n\r\n'],
    ['a schema', '{ "$schema": "./config.schema.json", "port": 7 }'],
  ])('is read with %s', async (_, content) => {
    writeFileSync(file, content);
    expect((await readConfiguration({ config: file }, {})).settings.port).toBe(7);
  });

  it.each([
    ['{ "prot": 7 }', 'there is no setting "prot"; did you mean "port"?'],
    ['{ "port": 7, }', 'is not a JSON file: see line 1; '],
    ['{\r\n "port": 7, // main\r\n "id": 1\r\n}', 'is not a JSON file: see line 2; '],
    ['{\n "port": 7,\n "join": True,\n "id": 1\n}', 'is not a JSON file: see line 3; '],
    ['{ "replaceLost": "maybe" }', "must be true or false, not 'maybe'"],
    ['{ "dataDir": "" }', "must be a path or a file: URL, not ''"],
    ['[7]', 'must hold an object, such as { "port": 9001 }'],
    ['', 'is not a JSON file'],
  ])('%j is refused with the reason', async (content, reason) => {
    writeFileSync(file, content);
    expect(await refusal({ config: file }, {})).toContain(reason);
  });

  it('may have numbers and switches as text, as templates write them', async () => {
    writeFileSync(file, '{ "id": "2", "port": "9002", "join": "true", "replaceLost": "false" }');
    const { settings } = await readConfiguration({ config: file }, {});
    expect(settings).toMatchObject({ id: 2, port: 9002, join: true, replaceLost: false });
  });

  it('that does not exist is a usage error with its path', async () => {
    expect(await refusal({ config: file }, {})).toBe(`there is no file ${file}`);
    await expect(readConfiguration({ config: file }, {})).rejects.toThrow(UsageError);
    expect(await refusal({}, { DLE_CONFIG: '' })).toBe('taken');
  });

  it.each([
    '{ "adminToken": a-secret-of-some-length }',
    "{ 'adminToken': 'a-secret-of-some-length' }",
    '{ "adminToken": "a-secret-of-some-length" "port": 7 }',
  ])('that is no JSON is not shown: %s', async (content) => {
    writeFileSync(file, content);
    const message = await refusal({ config: file }, {});
    expect(message).toContain('is not a JSON file: see line 1');
    expect(message).not.toMatch(/secret|Token/);
  });

  it('matches the schema in docs', () => {
    const text = `${JSON.stringify(configurationSchema(), undefined, 2)}\n`;
    if (process.env.DLE_UPDATE === '1') writeFileSync(SCHEMA, text);
    expect(JSON.parse(readFileSync(SCHEMA, 'utf8')), HOW_TO_RENEW).toEqual(JSON.parse(text));
  });
});

describe('variables', () => {
  it.each(['DLE_ADMIN_TOKEN', 'DLE_ADMIN_TOKEN_FILE'])(
    '%s opens no node if empty',
    async (name) => {
      for (const empty of ['', '""']) {
        expect(await refusal({ insecure: true }, { [name]: empty })).toContain(`${name} is empty`);
      }
      expect(await refusal({ adminTokenFile: 'admin.token' }, { [name]: '' })).toBe('taken');
    },
  );

  it.each(['"V"', "'V'", ' V ', 'V\r', '"V" '])(
    'may have quotes and blanks around them, as Docker passes them on: %j',
    async (form) => {
      const values = {
        DLE_DATA_DIR: '/my data',
        DLE_ADMIN_TOKEN: 'a-secret-of-some-length',
        DLE_PORT: '7',
        DLE_PEERS: 'a:1,b:2',
        DLE_JOIN: 'yes',
        DLE_SEGMENT_SIZE: '1MB',
        DLE_CONFIG: file,
      };
      writeFileSync(file, '{ "host": "::1" }');
      const quoted = Object.entries(values).map(([name, value]) => [
        name,
        form.replace('V', value),
      ]);
      const { settings } = await readConfiguration({}, Object.fromEntries(quoted));
      expect(settings).toMatchObject({
        dataDir: '/my data',
        adminToken: 'a-secret-of-some-length',
        port: 7,
        peers: ['a:1', 'b:2'],
        join: true,
        segmentSize: 1024 ** 2,
        host: '::1',
      });
    },
  );

  it.each(['~/data', '$HOME/data', '/data # the volume', '"/data" # the volume', '"/data'])(
    'must not make a directory of a name that only a shell understands: %j',
    async (text) => {
      expect(await refusal({}, { DLE_DATA_DIR: text })).toContain(
        `DLE_DATA_DIR is ${inspect(text)}: write the path alone`,
      );
      const existing = join(directory, text);
      mkdirSync(existing, { recursive: true });
      expect(await refusal({ dataDir: existing }, {})).toBe('taken');
    },
  );

  it('with DEFAULT in their names set defaults, which the file can change', async () => {
    writeFileSync(file, '{ "host": "::1" }');
    const environment = {
      DLE_DEFAULT_HOST: '0.0.0.0',
      DLE_DEFAULT_DATA_DIR: '/data',
      DLE_DEFAULT_PORT: '8',
    };
    const configuration = await readConfiguration({ config: file }, environment);
    expect(configuration.settings).toMatchObject({ host: '::1', dataDir: '/data', port: 8 });
    expect(configuration.sources).toMatchObject({ host: 'file', dataDir: 'default' });
    expect(configuration.warnings).toEqual([]);
    expect(describeConfiguration(configuration)).toMatch(/^dataDir +\/data +default$/m);
    expect(await refusal({}, { DLE_DEFAULT_HOST: '1', DLE_DEFAULT_PORT: 'x' })).toMatch(
      /^DLE_DEFAULT_PORT must be/,
    );
  });

  it('that overrule the file are reported', async () => {
    writeFileSync(file, '{ "dataDir": "/wanted", "port": 7 }');
    const variables = { DLE_DATA_DIR: '/other', DLE_PORT: '7' };
    expect((await readConfiguration({ config: file }, variables)).warnings).toEqual([
      `dataDir in ${file} has no effect, because DLE_DATA_DIR is set`,
    ]);
  });

  it('of a Kubernetes service named dle are ignored', async () => {
    const environment = {
      DLE_PORT: 'tcp://10.0.0.1:9001',
      DLE_SERVICE_HOST: '10.0.0.1',
      DLE_SERVICE_PORT: '9001',
      DLE_PORT_9001_TCP_ADDR: '10.0.0.1',
      DLE_BLUE_PORT: 'tcp://10.0.0.2:9001',
    };
    const { settings, warnings } = await readConfiguration({}, environment);
    expect(settings.port).toBeUndefined();
    expect(warnings).toEqual([]);
  });

  it('set the Redis port, unless a Kubernetes service has that name', async () => {
    const portOf = async (DLE_REDIS_PORT: string) =>
      (await readConfiguration({}, { DLE_REDIS_PORT })).settings.redisPort;
    expect(await portOf('6379')).toBe(6379);
    expect(await portOf('tcp://10.0.0.1:6379')).toBeUndefined();
  });

  it('that are not settings are reported by name, never with their value', async () => {
    const { warnings } = await readConfiguration({}, { DLE_ADMIN_TOKN: 'secret', DLE_TEST_X: '1' });
    expect(warnings).toEqual([
      'the variable DLE_ADMIN_TOKN is not a setting and is ignored; did you mean DLE_ADMIN_TOKEN?',
    ]);
  });
});

it('--check shows every setting with its source, but no secrets', () => {
  const env = { PATH: process.env.PATH, DLE_ADMIN_TOKEN: 'a-secret-of-some-length', DLE_ID: '4' };
  const shown = execFileSync(process.execPath, [PROGRAM, '--check', '--port', '7'], { env });
  const lines = shown.toString().split('\n');
  expect(lines.map((line) => line.split(/ {2,}/))).toEqual(
    expect.arrayContaining([
      ['id', '4', 'variable'],
      ['port', '7', 'flag'],
      ['adminToken', '(a secret)', 'variable'],
      ['segmentSize', '64MB', 'default'],
    ]),
  );
  expect(shown.toString()).not.toContain('of-some-length');
});

/** Runs `dle-server --check`. Returns its output and exit code. */
function checked(...words: readonly string[]): string {
  const { stdout, stderr, status } = spawnSync(process.execPath, [PROGRAM, '--check', ...words], {
    env: { PATH: process.env.PATH },
    encoding: 'utf8',
  });
  return status === 0 ? `${stdout}0` : `${stderr}${status}`;
}

it('--check finds settings that prevent a start, and names the flags', () => {
  expect(checked('--host', '0.0.0.0')).toMatch(
    /every client that reaches 0\.0\.0\.0:9001 .*set --tls to required.*\(--admin-token-file\).*set --insecure .*\n2$/,
  );
  expect(checked('--http', '0.0.0.0:9101')).toMatch(/reaches 0\.0\.0\.0:9101 .*\n2$/);
  expect(checked('--host', '0.0.0.0', '--insecure')).toMatch(/0$/);
  expect(checked('--tls', 'required')).toMatch(/TLS needs the options --tls-cert, .*\n2$/);
  expect(checked('--admin-token-file', file)).toMatch(/ --admin-token-file: ENOENT.*\n2$/);
  writeFileSync(file, '{ "heartbeatIntervalMs": 200 }');
  expect(checked('--config', file)).toContain(
    `DLE_ELECTION_TIMEOUT_MS must be at least four times heartbeatIntervalMs in ${file}`,
  );
});

it('on SIGHUP a node names the settings that need a restart, and continues after a mistake', async () => {
  const [port] = await freePorts(1);
  const settings = { port, dataDir: directory };
  writeFileSync(file, JSON.stringify(settings));
  const node = spawn(process.execPath, [PROGRAM, '--config', file], {
    env: { PATH: process.env.PATH },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const lines = createInterface(node.stdout)[Symbol.asyncIterator]();
  const next = async (part: string): Promise<string> => {
    for (;;) {
      const { value, done } = await lines.next();
      if (done === true) throw new Error(`the node has ended before it said '${part}'`);
      if (value.includes(part)) return JSON.parse(value).msg;
    }
  };
  const reread = async (content: string): Promise<string> => {
    writeFileSync(file, content);
    node.kill('SIGHUP');
    return next('reloaded');
  };
  await next('leader in term');
  const changed = JSON.stringify({ ...settings, adminTokenFile: 'tokens', logLevel: 'debug' });
  const told = 'the settings have been reloaded; a restart is needed for adminTokenFile';
  expect(await reread(changed)).toBe(told);
  expect(await reread(changed)).toBe(told);
  expect(await reread('{ "prt": 1 }')).toMatch(
    /nothing has changed: .* "prt"; did you mean "port"/,
  );
  expect(await reread(JSON.stringify(settings))).toBe('the settings have been reloaded');
  node.kill('SIGTERM');
  expect(await next('stopped')).toBe('stopped');
});

it('an error about permissions names the users', () => {
  const cause = Object.assign(new Error('no'), { code: 'EACCES', path: join(directory, 'a', 'b') });
  const { message } = withOwner(new DleError('DLE_IO', 'cannot make it', { cause }));
  const user = process.getuid?.();
  expect(message).toBe(
    `cannot make it; ${directory} belongs to user ${user}, and this process runs as user ${user}`,
  );
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { credentialsOf } from '../../src/cli/credentials.js';

let directory: string;

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'dle-credentials-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

it('a token may end with a line break, in a file and in a variable', () => {
  const file = join(directory, 'token');
  writeFileSync(file, '\ufeffdle_secret\r\n');
  expect(credentialsOf({ 'token-file': file }, {}).token).toBe('dle_secret');
  expect(credentialsOf({}, { DLE_TOKEN_FILE: file }).token).toBe('dle_secret');
  expect(credentialsOf({}, { DLE_TOKEN: 'dle_secret\n' }).token).toBe('dle_secret');
  expect(credentialsOf({}, { DLE_TOKEN: '\n', DLE_ADMIN_TOKEN: 'dle_other' }).token).toBe(
    'dle_other',
  );
});

it('a variable may have blanks and quotes around it, as Docker passes them on', () => {
  const file = join(directory, 'ca.crt');
  writeFileSync(file, 'an authority');
  const environment = {
    DLE_TOKEN: ' "dle_secret" ',
    DLE_TLS: "'required'\r",
    DLE_TLS_CA: `"${file}"`,
  };
  expect(credentialsOf({}, environment)).toEqual({
    token: 'dle_secret',
    tls: { ca: 'an authority', cert: undefined, key: undefined },
  });
  expect(credentialsOf({}, { DLE_TLS: '"off"', DLE_TLS_CA: file }).tls).toBe(false);
  expect(credentialsOf({}, { DLE_TLS: '""' }).tls).toBe(false);
});

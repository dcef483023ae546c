import { resolve } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseSize } from '../../src/base/shared/size.js';
import { readConfiguration } from '../../src/cli/configuration.js';
import { serverCommandLine, withFlags } from '../../src/cli/flags.js';
import { resolveOptions } from '../../src/node/options.js';

async function settingsOf(words: readonly string[]): Promise<object> {
  const flags = await withFlags(serverCommandLine('dle-server', words)).parseAsync();
  return (await readConfiguration(flags, {})).settings;
}

describe('parseSize', () => {
  it.each([
    ['64MB', 64 * 1024 ** 2],
    ['64mib', 64 * 1024 ** 2],
    ['1 GB', 1024 ** 3],
    ['512k', 512 * 1024],
    ['1.5KB', 1536],
    ['65536', 65_536],
  ])('reads %s as %d bytes', (text, bytes) => {
    expect(parseSize(text)).toBe(bytes);
  });

  it.each(['', 'MB', '64XB', '-1', '1e6', '64 MB x'])("refuses '%s'", (text) => {
    expect(() => parseSize(text)).toThrow(/not a size/);
  });
});

describe('resolveOptions', () => {
  it('fills in the defaults', () => {
    expect(resolveOptions({})).toMatchObject({
      id: 1,
      host: '127.0.0.1',
      port: 9001,
      dataDir: resolve('./data'),
      segmentSize: 64 * 1024 ** 2,
      peers: [],
    });
  });

  it('parses peers with and without an id', () => {
    expect(resolveOptions({ peers: ['localhost:9002', '3@[::1]:9003'] }).peers).toEqual([
      { address: 'localhost:9002' },
      { id: 3, address: '[::1]:9003' },
    ]);
  });

  it.each([
    [{ id: 0 }, /id/],
    [{ id: 1, peer: [] }, /there is no option "peer"; did you mean "peers"\?/],
    [{ id: 1, colour: 1 }, /there is no option "colour"; the options are: id, host, .*peers/],
    [{ id: 1.5 }, /id/],
    [{ port: 65_536 }, /port/],
    [{ segmentSize: 100 }, /segmentSize/],
    [{ peers: ['nowhere'] }, /host:port/],
    [{ peers: ['x@localhost:1'] }, /host:port/],
    [{ host: '0.0.0.0', peers: ['localhost:9002'] }, /set advertise to the address/],
    [{ heartbeatIntervalMs: 500 }, /four times/],
    [{ redisVersion: '7.4' }, /redisVersion must be three numbers .* such as '7.4.0', not '7.4'/],
    [{ redisVersion: '7.256.0' }, /up to 255/],
    [{ redisVersion: '7.4.0\r\n' }, /redisVersion/],
  ])('refuses %j, and says why', (options, reason) => {
    expect(() => resolveOptions(options)).toThrow(reason);
  });

  const PEERS = "a list of addresses, such as ['localhost:9002', 'localhost:9003']";
  it.each([
    [{ port: '9001' }, "port must be a whole number from 0 to 65535, not '9001'"],
    [{ port: Number.NaN }, 'port must be a whole number from 0 to 65535, not NaN'],
    [{ id: null }, 'id must be a whole number from 1 to 4294967295, not null'],
    [{ host: '' }, "host must be a name or an address, not ''"],
    [{ peers: 'localhost:9002' }, `peers must be ${PEERS}, not 'localhost:9002'`],
    [{ peers: [9002] }, `peers must be ${PEERS}, not [ 9002 ]`],
    [
      { peers: ['localhost'] },
      "peers: 'localhost' is not an address: write host:port, such as localhost:9001",
    ],
    [{ join: 'yes' }, "join must be true or false, not 'yes'"],
    [{ dataDir: 7 }, 'dataDir must be a path or a file: URL, not 7'],
    [
      { segmentSize: '64MB' },
      "segmentSize must be a whole number of bytes from 4096 to 1073741824, not '64MB'",
    ],
  ])('tells a program in words what is wrong with %j', (options, message) => {
    const error = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT', message });
    expect(() => resolveOptions(options as object)).toThrow(error);
  });

  it.each([
    [['--id=x'], "--id must be a whole number from 1 to 4294967295, not 'x'"],
    [['--segment-size=64XB'], "--segment-size: '64XB' is not a size such as 64MB, 512KB or 1GB"],
    [
      ['--host=0.0.0.0', '--peers=localhost:9002'],
      'the other members cannot connect to 0.0.0.0: set --advertise to the address of this node, ' +
        'such as my-host:9001',
    ],
  ])('tells a user in words what is wrong with %j', async (words, message) => {
    const error = expect.objectContaining({ code: 'DLE_INVALID_ARGUMENT', message });
    await expect(settingsOf(words)).rejects.toThrow(error);
  });

  it('accepts flags in camel case', async () => {
    const words = ['--dataDir=/data', '--join=false', '--segmentSize', '1MB', '--id=7'];
    const options = { id: 7, dataDir: '/data', join: false, segmentSize: 1024 ** 2 };
    expect(await settingsOf(words)).toMatchObject(options);
  });

  it.each([
    [['--join', '--join=false'], false],
    [['--join=false', '--join', '--join'], true],
  ])('lets the last of several switches count: %j', async (words, join) => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    expect(await settingsOf(words)).toMatchObject({ join });
    expect(`${write.mock.calls}`).toContain('only the last one counts');
  });

  it('refuses a repeated flag, also in two spellings', async () => {
    const words = ['--dataDir', 'a', '--data-dir=b'];
    await expect(settingsOf(words)).rejects.toThrow('--data-dir is given 2 times');
  });

  it('accepts a file: URL for the data directory', () => {
    const dataDir = new URL('file:///var/lib/my%20data');
    expect(resolveOptions({ dataDir }).dataDir).toBe('/var/lib/my data');
  });
});

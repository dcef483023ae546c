// @module-tag long

import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, type ClientOptions } from '@dle/client';
import { type DleError, type Logger, silentLogger, systemClock, systemRandom } from '@dle/common';
import { type Hello, PROTOCOL_RANGE, type Sockets, TcpClient } from '@dle/net';
import { TlsSockets } from '@dle/net/internal';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import { Certificates } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { put } from '../support/content.js';
import { eventually, PATIENCE_MS } from '../support/eventually.js';

vi.setConfig({ testTimeout: 180_000 });

let root: string;
let files: Certificates;

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'dle-tls-'));
  files = new Certificates(root);
  files.authority();
  files.authority('other');
  files.make('node');
  files.make('renewed');
  files.make('elsewhere', { names: 'DNS:elsewhere' });
  files.make('client', { purposes: 'clientAuth' });
  files.make('foreign', { by: 'other' });
  files.make('expired', { days: 0 });
});
afterAll(() => rmSync(root, { recursive: true }));

const read = (file: string): Buffer => readFileSync(files.path(file));

function tlsOf(name: string, tls: NodeOptions['tls'] = 'required'): NodeOptions {
  return {
    tls,
    tlsCert: files.path(`${name}.crt`),
    tlsKey: files.path(`${name}.key`),
    tlsCa: files.path('ca.crt'),
  };
}

async function cluster(
  options: readonly NodeOptions[],
  logger: Logger = silentLogger,
): Promise<{
  nodes: DleNode[];
  endpoints: string[];
  start: (at: number, o: NodeOptions) => Promise<void>;
}> {
  const ports = await freePorts(options.length);
  const endpoints = ports.map((port) => `127.0.0.1:${port}`);
  const dataDir = mkdtempSync(join(root, 'data-'));
  const nodes: DleNode[] = [];
  const start = async (at: number, more: NodeOptions): Promise<void> => {
    const own = { id: at + 1, port: ports[at]!, peers: endpoints, dataDir };
    nodes[at] = await createNode({ ...own, ...more }, { logger });
  };
  await Promise.all(options.map((one, at) => start(at, one)));
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
  });
  return { nodes, endpoints, start };
}

function newClient(options: ClientOptions): Client {
  return new Client({ requestTimeoutMs: PATIENCE_MS, ...options });
}

/** Returns the value that a client reads, or its error. */
async function get(endpoints: readonly string[], more: Partial<ClientOptions>): Promise<string> {
  const client = newClient({ endpoints, ...more });
  try {
    return `${await client.get('key')}`;
  } catch (thrown) {
    const { message } = thrown as DleError;
    return message;
  } finally {
    await client.close();
  }
}

/** Connects as a member. Returns `let in` or the reason of the refusal. */
async function callAsMember(
  address: string,
  sockets: Sockets,
  more: Partial<Hello>,
): Promise<string> {
  const hello = {
    protocol: PROTOCOL_RANGE,
    role: 'member',
    lane: 'log',
    level: NEWEST_CLUSTER_VERSION,
    ...more,
  } as const;
  const client = new TcpClient(
    { clock: systemClock, random: systemRandom, logger: silentLogger, sockets },
    { addresses: [address], hello: () => hello },
  );
  // The client would retry until its timeout.
  const refusal = new Promise<string>((resolve) => {
    client.onFailed(({ code, message }) => code === 'DLE_TIMEOUT' || resolve(message));
  });
  try {
    const connected = client.connect({ timeoutMs: PATIENCE_MS });
    return await Promise.race([refusal, connected.then(() => 'let in')]);
  } finally {
    await client.close();
  }
}

describe('a cluster that requires TLS', () => {
  it('serves clients that trust its authority, and tells other clients the reason', async () => {
    const { endpoints } = await cluster([tlsOf('node'), tlsOf('node'), tlsOf('node')]);
    const ca = read('ca.crt');
    const client = newClient({ endpoints, tls: { ca } });
    await put(client, 'key', 'value');
    await client.close();
    const value = `${Buffer.from('value')}`;
    expect(await get(endpoints, { tls: { ca } })).toBe(value);
    expect(await get(endpoints, {})).toContain('this node accepts only connections with TLS');
    expect(await get(endpoints, { tls: { ca: read('other.crt') } })).toContain(
      'its certificate is not signed by a trusted authority',
    );
    const shown = (name: string) => ({ ca, cert: read(`${name}.crt`), key: read(`${name}.key`) });
    expect(await get(endpoints, { tls: shown('client') })).toBe(value);
    expect(await get(endpoints, { tls: shown('expired') })).toContain(
      'the certificate has expired',
    );
    expect(await get(endpoints, { tls: shown('foreign') })).toContain(
      'the certificate is not signed by a trusted authority',
    );
  });

  it('accepts only member certificates from members', async () => {
    const { nodes, endpoints } = await cluster([tlsOf('node')]);
    const [node] = nodes as [DleNode];
    await eventually('a cluster', () => node.status().cluster);
    const { cluster: id, instance } = node.status();
    const as = (name: string): Sockets =>
      new TlsSockets({ ca: read('ca.crt'), cert: read(`${name}.crt`), key: read(`${name}.key`) });
    const hello = { cluster: id!, node: 1, instance, level: 10 };
    const [address] = endpoints as [string];
    expect(await callAsMember(address, as('node'), hello)).toBe('let in');
    expect(await callAsMember(address, as('client'), hello)).toContain(
      'does not belong to a member',
    );
    expect(await callAsMember(address, as('elsewhere'), hello)).toContain(
      'the certificate does not belong to the member at 127.0.0.1',
    );
    expect(await callAsMember(address, as('foreign'), hello)).toContain('trusted authority');
    expect(await callAsMember(address, as('expired'), hello)).toContain('has expired');
    const anonymous = new TlsSockets({ ca: read('ca.crt') });
    expect(await callAsMember(address, anonymous, hello)).toContain('requires a certificate');
  });

  it('does not form with a node whose certificate is for another host, and names that node', async () => {
    const { nodes, endpoints } = await cluster([tlsOf('node'), tlsOf('elsewhere')]);
    // Each node asks all its peers, itself included, so both find the same fault.
    const fault = 'its certificate is for elsewhere, and not for 127.0.0.1';
    const reason = `${endpoints[1]} cannot be reached: ${fault}`;
    await eventually(reason, () => nodes.every((node) => node.status().reason === reason));
    expect(nodes.map((node) => node.status().role)).toEqual(['forming', 'forming']);
  });

  it("requires certificates from the clients' authority, which are not valid for members", async () => {
    const tlsClientCa = files.path('other.crt');
    const { nodes, endpoints } = await cluster([{ ...tlsOf('node'), tlsClientCa }]);
    const ca = read('ca.crt');
    const shown = (name: string) => ({ ca, cert: read(`${name}.crt`), key: read(`${name}.key`) });
    expect(await get(endpoints, { tls: shown('foreign') })).toBe('undefined');
    expect(await get(endpoints, { tls: shown('client') })).toContain('an authority for clients');
    expect(await get(endpoints, { tls: { ca } })).toContain(
      'requires a certificate from each client',
    );
    const { cluster: id, instance } = nodes[0]!.status();
    const member = { cluster: id!, node: 1, instance, level: 10 };
    const foreign = new TlsSockets(shown('foreign'));
    expect(await callAsMember(endpoints[0]!, foreign, member)).toContain(
      'does not belong to a member',
    );
  });

  it('ignores certificates that a client adds to its chain', async () => {
    const tlsClientCa = files.path('other.crt');
    const { endpoints } = await cluster([{ ...tlsOf('node'), tlsClientCa }]);
    const anonymous = 'authorityKeyIdentifier=none';
    files.make('app', { by: 'other', purposes: '', extensions: anonymous });
    // The fake authority has the name of the clients' authority, and the chain ends with the real
    // authority of the members.
    files.authority('fake', 'ca');
    const extensions = `basicConstraints=CA:true\n${anonymous}`;
    files.make('between', { by: 'fake', subject: 'other', purposes: '', extensions });
    const cert = Buffer.concat(['app.crt', 'between.crt', 'ca.crt'].map(read));
    const sockets = new TlsSockets({ ca: read('ca.crt'), cert, key: read('app.key') });
    const forming = { lane: 'forming' };
    expect(await callAsMember(endpoints[0]!, sockets, forming)).toContain(
      'does not belong to a member',
    );
    const member = new TlsSockets({
      ca: read('ca.crt'),
      cert: read('node.crt'),
      key: read('node.key'),
    });
    expect(await callAsMember(endpoints[0]!, member, forming)).toBe('let in');
  });
});

describe('certificates that are only for servers', () => {
  const servers = { purposes: 'serverAuth' };

  it('suffice for members and their tools', async () => {
    files.make('server', servers);
    const { endpoints } = await cluster([tlsOf('server'), tlsOf('server'), tlsOf('server')]);
    const [ca, cert, key] = ['ca.crt', 'server.crt', 'server.key'].map(read);
    const client = newClient({ endpoints, tls: { ca, cert, key } });
    await put(client, 'key', 'value');
    await client.close();
  });

  it('are refused from a host that the node does not know', async () => {
    const { nodes, endpoints } = await cluster([tlsOf('node')]);
    files.make('stranger', { ...servers, names: 'DNS:stranger' });
    files.make('known', servers);
    await eventually('a cluster', () => nodes[0]!.status().cluster);
    const unknown = { cluster: nodes[0]!.status().cluster!, node: 9, instance: 'i', level: 10 };
    const as = (name: string): Promise<string> => {
      const material = { ca: read('ca.crt'), cert: read(`${name}.crt`), key: read(`${name}.key`) };
      return callAsMember(endpoints[0]!, new TlsSockets(material), unknown);
    };
    expect(await as('stranger')).toContain('only for servers, and for none that this node knows');
    expect(await as('known')).toBe('let in');
    expect(await as('client')).toContain('does not belong to a member');
  });

  it('suffice for a new member if the others are its peers', async () => {
    files.make('by-address', { ...servers, names: 'IP:127.0.0.1' });
    files.make('by-name', { ...servers, names: 'DNS:localhost' });
    const { endpoints } = await cluster([tlsOf('by-address')]);
    const client = newClient({ endpoints, tls: { ca: read('ca.crt') } });
    const [port] = (await freePorts(1)) as [number];
    const add = async (peers: readonly string[]): Promise<void> => {
      const dataDir = mkdtempSync(join(root, 'data-'));
      const own = { ...tlsOf('by-name'), id: 2, host: 'localhost', port, join: true };
      const node = await createNode({ ...own, peers, dataDir }, { logger: silentLogger });
      try {
        await client.addMember(2, node.address);
      } finally {
        await node.close();
      }
    };
    await expect(add([])).rejects.toThrow('the node cannot be added: ');
    await add(endpoints);
    await client.close();
  });
});

it('the authority can be replaced by one of the same name without a restart', async () => {
  // As OpenSSL 1.1.1 makes them: nothing but the name says who has signed.
  const extensions = 'subjectKeyIdentifier=none\nauthorityKeyIdentifier=none';
  files.authority('first', 'authority');
  files.authority('second', 'authority');
  files.make('by-first', { by: 'first', extensions });
  files.make('by-second', { by: 'second', extensions });
  const use = (name: string): void => {
    for (const end of ['crt', 'key']) {
      copyFileSync(files.path(`${name}.${end}`), files.path(`own.${end}`));
    }
  };
  use('by-first');
  files.write('trusted.crt', `${read('first.crt')}`);
  const options = { ...tlsOf('own'), tlsCa: files.path('trusted.crt') };
  const { nodes, endpoints, start } = await cluster([options, options, options]);
  const write = async (): Promise<void> => {
    const client = newClient({ endpoints, tls: { ca: read('trusted.crt') } });
    await put(client, 'key', 'value');
    await client.close();
  };
  await write();
  files.write('trusted.crt', `${read('first.crt')}${read('second.crt')}`);
  await Promise.all(nodes.map((node) => node.reload()));
  use('by-second');
  for (const at of [0, 1, 2]) {
    await write();
    await nodes[at]!.close();
    await start(at, options);
    await eventually('its return', () => nodes[at]!.status().leader);
  }
  await write();
  files.write('trusted.crt', `${read('second.crt')}`);
  await Promise.all(nodes.map((node) => node.reload()));
  await write();
});

it('a cluster changes to TLS in two rolling restarts and serves all the time', async () => {
  const off = { tls: 'off' } as const;
  const { nodes, endpoints, start } = await cluster([off, off, off]);
  const plain = newClient({ endpoints });
  await put(plain, 'key', 'off');
  for (const mode of ['optional', 'required'] as const) {
    for (const at of [0, 1, 2]) {
      await nodes[at]!.close();
      await start(at, tlsOf('node', mode));
      await eventually('its return', () => {
        const { applied, commit, leader } = nodes[at]!.status();
        return leader !== undefined && applied === commit;
      });
      const client = newClient({ endpoints, tls: { ca: read('ca.crt') } });
      if (mode === 'required') await put(client, 'key', `${mode} ${at}`);
      else await put(plain, 'key', `${mode} ${at}`);
      await client.close();
    }
  }
  await plain.close();
  expect(await get(endpoints, {})).toContain('accepts only connections with TLS');
});

it('a node uses new certificates, but none that do not match', async () => {
  for (const end of ['crt', 'key'])
    copyFileSync(files.path(`node.${end}`), files.path(`live.${end}`));
  copyFileSync(files.path('ca.crt'), files.path('live-ca.crt'));
  const lines: string[] = [];
  const note = (_: object, message: string): void => void lines.push(message);
  const logger = { ...silentLogger, info: note, warn: note };
  const live = { ...tlsOf('live'), tlsCa: files.path('live-ca.crt') };
  const { nodes, endpoints } = await cluster([live], logger);
  const nameShown = (): Promise<string> =>
    new Promise((resolve) => {
      const [host, port] = endpoints[0]!.split(':');
      const sockets = new TlsSockets({ ca: read('ca.crt') });
      const socket = sockets.connect({ host: host!, port: Number(port) }) as unknown as {
        once(name: string, listener: () => void): void;
        getPeerCertificate(): { subject: { CN: string } };
        destroy(): void;
      };
      socket.once('secureConnect', () => {
        resolve(socket.getPeerCertificate().subject.CN);
        socket.destroy();
      });
    });
  expect(await nameShown()).toBe('node');
  copyFileSync(files.path('renewed.crt'), files.path('live.crt'));
  await nodes[0]!.reload();
  expect(lines.at(-1)).toContain('the old ones stay in use');
  expect(await nameShown()).toBe('node');
  copyFileSync(files.path('renewed.key'), files.path('live.key'));
  await nodes[0]!.reload();
  expect(await nameShown()).toBe('renewed');
});

/** Returns the warnings of a node that starts with these files. */
async function warningsWith(options: NodeOptions): Promise<string[]> {
  const lines: string[] = [];
  const warn = (_: object, message: string): void => void lines.push(message);
  await cluster([options], { ...silentLogger, warn });
  return lines;
}

it('a node logs at startup why other nodes will refuse its certificate', async () => {
  files.make('middle', { purposes: '', extensions: 'basicConstraints=CA:true' });
  files.make('low', { by: 'middle' });
  const reasons = [
    [tlsOf('expired'), 'it expired on'],
    [tlsOf('client'), 'it is not for servers'],
    [tlsOf('elsewhere'), 'it is valid for DNS:elsewhere, but not for 127.0.0.1'],
    [{ ...tlsOf('low'), tlsCa: files.path('middle.crt') }, 'tlsCa lacks the self-signed root'],
    [tlsOf('foreign'), 'it is not signed by an authority in tlsCa'],
  ] as const;
  for (const [options, reason] of reasons) {
    expect(await warningsWith(options)).toEqual([expect.stringContaining(reason)]);
  }
  expect(await warningsWith(tlsOf('node'))).toEqual([]);
});

it('with optional TLS, an invalid certificate is logged and the member is accepted', async () => {
  const lines = new Set<string>();
  const warn = (_: object, message: string): void => void lines.add(message);
  const modes = [tlsOf('node', 'optional'), tlsOf('expired', 'optional')];
  const { endpoints } = await cluster(modes, { ...silentLogger, warn });
  expect(await get(endpoints, {})).toBe('undefined');
  const logged = (text: string) =>
    eventually(text, () => [...lines].some((line) => line.includes(text)));
  await logged('node 2 will be refused once TLS is required: the certificate has expired');
  await logged(`${endpoints[1]} is connected without TLS: its certificate has expired`);
});

it('a client with wrong TLS settings gets an error at once', async () => {
  const { endpoints } = await cluster([tlsOf('node'), tlsOf('node')]);
  for (const more of [{}, { tls: { ca: read('other.crt') } }]) {
    const client = newClient({ endpoints, ...more, requestTimeoutMs: 600_000 });
    await expect(client.get('key')).rejects.toMatchObject({ code: 'DLE_HELLO_REFUSED' });
    await client.close();
  }
});

it('a node does not take a peer for a member because of an authority for clients', async () => {
  const first = { ...tlsOf('node'), tlsClientCa: files.path('other.crt') };
  const { nodes } = await cluster([first, tlsOf('foreign')]);
  const reason = 'its certificate is not signed by a trusted authority';
  await eventually(reason, () => nodes[0]!.status().reason?.includes(reason));
});

it('all certificates in a file are read, whatever else the file contains', async () => {
  const mark = '\ufeff';
  const [ca, other] = [`${read('ca.crt')}`, `${read('other.crt')}`];
  const texts = [
    `${mark}${other}${mark}${ca}`,
    `${other.trimEnd()}${ca}`,
    `Issuer: me\r\n${other}${ca}`.replaceAll(/\r?\n/g, '\r\n'),
    `\n\n${other}\n \n${ca}${ca}\n`,
    `old:\n${other.replaceAll(/^/gm, '  ')}--- new\r${ca.replaceAll('\n', '\r')}`,
    Buffer.from(`${mark}${other}${ca}`, 'utf16le'),
  ];
  for (const text of texts) {
    writeFileSync(files.path('joined.crt'), text);
    const { endpoints } = await cluster([{ ...tlsOf('node'), tlsCa: files.path('joined.crt') }]);
    const shown = { ca: read('joined.crt'), cert: read('node.crt'), key: read('node.key') };
    expect(await get(endpoints, { tls: shown })).toBe('undefined');
  }
});

it('the certificates of a chain can be in any order', async () => {
  files.make('between', { purposes: '', extensions: 'basicConstraints=CA:true' });
  files.make('below', { by: 'between' });
  files.write('below.crt', `${read('between.crt')}${read('below.crt')}`);
  const { endpoints } = await cluster([tlsOf('below')]);
  const shown = { ca: read('ca.crt'), cert: read('below.crt'), key: read('below.key') };
  expect(await get(endpoints, { tls: shown })).toBe('undefined');
});

it('a wrong private key is reported', async () => {
  const starts = (tlsKey: string) => createNode({ ...tlsOf('node'), tlsKey: files.path(tlsKey) });
  await expect(starts('renewed.key')).rejects.toThrow('does not match the first certificate');
  await expect(starts('node.crt')).rejects.toThrow('no private key in PEM form');
});

it('a client reaches the other members with TLS if its endpoint stops', async () => {
  const { nodes, endpoints } = await cluster([1, 2, 3].map(() => tlsOf('node')));
  await using client = newClient({ endpoints: endpoints[0]!, tls: { ca: read('ca.crt') } });
  await client.put('key', 'value', { exactlyOnce: true });
  await nodes[0]!.close();
  expect(`${await client.get('key', { level: 'follower' })}`).toBe('value');
});

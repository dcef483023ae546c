import dns from 'node:dns';
import { EventEmitter } from 'node:events';
import { DleError, silentLogger, systemClock } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { nodeSockets, type Sockets } from '../../src/index.js';
import { openSocket } from '../../src/sockets/open-socket.js';
import { idleSockets } from '../../src/sockets/sockets.js';
import { TlsSockets } from '../../src/tls/tls.js';
import { startServer, until } from '../support/world.js';

/** Sockets that do what the test says, at the time that it says. */
class ScriptedSockets implements Sockets {
  readonly sockets = new Map<string, EventEmitter & { destroy(error?: Error): void }>();
  readonly destroyed: string[] = [];
  readonly #addresses: readonly string[];

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  addressesOf = async (): Promise<readonly string[]> => this.#addresses;

  connect = ({ host }: { host: string }): ReturnType<Sockets['connect']> => {
    const destroy = (error?: Error): void => {
      this.destroyed.push(host);
      if (error !== undefined) socket.emit('error', error);
    };
    const socket = Object.assign(new EventEmitter(), { destroy, host });
    this.sockets.set(host, socket);
    return socket as unknown as ReturnType<Sockets['connect']>;
  };

  listen = nodeSockets.listen;

  fail(host: string, code: string): void {
    const error = Object.assign(new Error(code), { code, syscall: 'connect' });
    this.sockets.get(host)!.emit('error', error);
  }
}

describe('a host with several addresses', () => {
  let clock: ManualClock;
  let sockets: ScriptedSockets;
  let stop: AbortController;
  let opened: Promise<string>;

  beforeEach(async () => {
    clock = new ManualClock();
    sockets = new ScriptedSockets(['a', 'b', 'c']);
    stop = new AbortController();
    const parts = { sockets, clock, logger: silentLogger };
    opened = openSocket(parts, { host: 'host', port: 1 }, stop.signal).then(
      (socket) => (socket as unknown as { host: string }).host,
      (error: DleError) => `${error.code}: ${error.message}`,
    );
    await until(() => sockets.sockets.has('a'));
  });
  afterEach(() => expect(clock.delays).toEqual([]));

  it('is reached at a slow address although the others fail at once', async () => {
    clock.pass(250);
    sockets.fail('b', 'ENETUNREACH');
    await until(() => sockets.sockets.has('c'));
    sockets.fail('c', 'ENETUNREACH');
    clock.pass(4_000);
    sockets.sockets.get('a')!.emit('connect');
    expect(await opened).toBe('a');
  });

  it('is reached at its second address if the socket of the first one was closed', async () => {
    sockets.sockets.get('a')!.emit('close');
    await until(() => sockets.sockets.has('b'));
    sockets.sockets.get('b')!.emit('connect');
    expect(await opened).toBe('b');
  });

  it('is reached at its second address after 250 ms if the first one is silent', async () => {
    clock.pass(249);
    expect(sockets.sockets.size).toBe(1);
    clock.pass(1);
    sockets.sockets.get('b')!.emit('connect');
    expect(await opened).toBe('b');
    expect(sockets.destroyed).toEqual(['a']);
  });

  it('keeps one connection if two addresses accept in the same turn', async () => {
    clock.pass(250);
    sockets.sockets.get('b')!.emit('connect');
    sockets.sockets.get('a')!.emit('connect');
    expect(await opened).toBe('b');
    expect(sockets.destroyed).toEqual(['a']);
  });

  it('gives the most telling reason if all addresses fail', async () => {
    sockets.fail('a', 'ENETUNREACH');
    await until(() => sockets.sockets.has('b'));
    sockets.fail('b', 'ECONNREFUSED');
    await until(() => sockets.sockets.has('c'));
    sockets.fail('c', 'ETIMEDOUT');
    expect(await opened).toBe('DLE_CONNECTION_LOST: host:1 cannot be reached: connection refused');
  });

  it('leaves no connection behind if the caller gives up', async () => {
    clock.pass(250);
    stop.abort(new DleError('DLE_TIMEOUT', 'too late'));
    expect(await opened).toBe('DLE_TIMEOUT: too late');
    expect(sockets.destroyed.sort()).toEqual(['a', 'b']);
  });
});

it('the caller can give up while the name server does not respond', async () => {
  vi.spyOn(dns, 'lookup').mockImplementation((() => {}) as unknown as typeof dns.lookup);
  onTestFinished(() => void vi.restoreAllMocks());
  const stop = new AbortController();
  const parts = { sockets: nodeSockets, clock: new ManualClock(), logger: silentLogger };
  const opened = openSocket(parts, { host: 'silent.example', port: 1 }, stop.signal);
  stop.abort(new DleError('DLE_TIMEOUT', 'too late'));
  await expect(opened).rejects.toThrow('too late');
});

/** Delays the end of each TCP handshake of this process, below everything that Node does. */
function delayHandshakes(ms: number): void {
  interface Request {
    oncomplete: (...result: unknown[]) => void;
  }
  interface Tcp {
    connect(request: Request, ...rest: unknown[]): unknown;
  }
  const system = process as unknown as { binding(name: string): { TCP: { prototype: Tcp } } };
  const { TCP } = system.binding('tcp_wrap');
  const { connect } = TCP.prototype;
  TCP.prototype.connect = function (request, ...rest) {
    const complete = request.oncomplete;
    const late = (...result: unknown[]): void =>
      void setTimeout(() => request.oncomplete === late && complete(...result), ms);
    request.oncomplete = late;
    return connect.call(this, request, ...rest);
  };
  onTestFinished(() => {
    TCP.prototype.connect = connect;
  });
}

it.each([
  ['nodeSockets', nodeSockets],
  ['idleSockets', idleSockets],
  ['TlsSockets', new TlsSockets({}, nodeSockets)],
])(
  '%s reach a host that is 600 ms away and has a second address that fails',
  async (_, sockets) => {
    const { port } = await startServer();
    const lookup = ((_host: string, _options: unknown, done: (...found: unknown[]) => void) =>
      done(null, [
        { address: '127.0.0.1', family: 4 },
        // Nothing listens there.
        { address: '::1', family: 6 },
      ])) as unknown as typeof dns.lookup;
    vi.spyOn(dns, 'lookup').mockImplementation(lookup);
    onTestFinished(() => void vi.restoreAllMocks());
    delayHandshakes(600);
    const parts = { sockets, clock: systemClock, logger: silentLogger };
    const stop = AbortSignal.timeout(10_000);
    const socket = await openSocket(parts, { host: 'far.example', port }, stop);
    expect(socket.remoteAddress).toBe('127.0.0.1');
    socket.destroy();
  },
);

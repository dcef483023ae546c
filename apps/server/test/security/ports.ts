import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { Client } from '@dle/client';
import { type Clock, type Logger, silentLogger, systemClock, systemRandom } from '@dle/common';
import { type AdmissionOptions, nodeSockets, type Sockets } from '@dle/net';
import { encodeCommand } from '@dle/redis/test-support';
import { onTestFinished } from 'vitest';
import { DleNode } from '../../src/node/node.js';
import { type NodeOptions, resolveOptions } from '../../src/node/options.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { eventually } from '../support/eventually.js';

export type PortName = 'dle' | 'redis' | 'http';

/** How a client connects. */
export interface Identity {
  readonly token?: string | undefined;
  readonly tls?: { readonly ca: Buffer; readonly cert?: Buffer; readonly key?: Buffer } | undefined;
}

/** A client of one port. Each call returns what the node has said, also if it is an error. */
export interface Visitor {
  get(key: string): Promise<string>;
  put(key: string, value: string): Promise<string>;
}

/** The real clock, whose deadlines a test can end, and which it can make race. */
class HurriedClock implements Clock {
  /** How much time each look at the clock takes. */
  stepMs = 0;
  #aheadMs = 0;
  readonly #long = new Set<() => void>();
  readonly defer = systemClock.defer;

  now(): number {
    this.#aheadMs += this.stepMs;
    return systemClock.now() + this.#aheadMs;
  }

  setTimer(callback: () => void, delayMs: number): () => void {
    if (delayMs !== 5_000 && delayMs !== 10_000) return systemClock.setTimer(callback, delayMs);
    const timer = (): void => callback();
    this.#long.add(timer);
    return () => void this.#long.delete(timer);
  }

  /** Runs the timers of five and ten seconds. They do not run otherwise. */
  endDeadlines(): void {
    for (const timer of [...this.#long]) if (this.#long.delete(timer)) timer();
  }
}

/** A socket that keeps what it receives. */
export interface Raw {
  readonly socket: Socket;
  readonly heard: () => string;
  readonly closed: Promise<unknown>;
}

/** A node with all three ports. It is closed at the end of the test. */
export class ThreePorts {
  readonly clock: HurriedClock = new HurriedClock();
  readonly dataDir: string = mkdtempSync(join(tmpdir(), 'dle-ports-'));
  /** All lines of the log, including `debug`. */
  readonly log: string[] = [];
  readonly ports: Readonly<Record<PortName, number>>;

  readonly #adminToken: string | undefined;

  private constructor([dle, redis, http]: readonly number[], { adminToken }: NodeOptions) {
    this.#adminToken = adminToken;
    this.ports = { dle: dle!, redis: redis!, http: http! };
  }

  static async start(more: NodeOptions = {}, limits: AdmissionOptions = {}): Promise<ThreePorts> {
    const own = new ThreePorts(await freePorts(3), more);
    const { clock, dataDir, ports } = own;
    const note = (...said: unknown[]): void => void own.log.push(JSON.stringify(said));
    const logger = { debug: note, info: note, warn: note, error: note } as unknown as Logger;
    const options = { port: ports.dle, redisPort: ports.redis, http: ports.http, dataDir };
    const node = await DleNode.start(
      resolveOptions({ ...options, httpNames: [CONSOLE_NAME], ...more }),
      { clock, random: systemRandom, logger, limits },
    );
    onTestFinished(async () => {
      await node.close();
      rmSync(dataDir, { recursive: true });
    });
    await eventually('a leader', () => node.status().applied > 0);
    return own;
  }

  client({ token, tls }: Identity = {}): Client {
    const client = new Client({ endpoints: [`127.0.0.1:${this.ports.dle}`], token, tls });
    onTestFinished(() => client.close());
    return client;
  }

  visit(port: PortName, identity: Identity = {}): Promise<Visitor> {
    if (port === 'redis') return this.#visitRedis(identity);
    return port === 'http' ? this.#visitConsole(identity) : this.#visitOwn(identity);
  }

  async open(port: PortName, tls?: Identity['tls']): Promise<Raw> {
    const address = { host: '127.0.0.1', port: this.ports[port] };
    const socket = tls === undefined ? connect(address) : connectTls({ ...address, ...tls });
    onTestFinished(() => void socket.destroy());
    let heard = '';
    socket.on('data', (chunk: Buffer) => {
      heard += chunk.toString('latin1');
    });
    const closed = new Promise((resolve) => socket.on('error', () => {}).on('close', resolve));
    await once(socket, 'connect');
    return { socket, heard: () => heard, closed };
  }

  /** Returns what a new client sends for one get, or for one put if there is a value. */
  async bytesOf(port: PortName, key: string, value?: string, token?: string): Promise<Buffer> {
    if (port === 'redis') {
      const words = value === undefined ? ['GET', key] : ['SET', key, value];
      const all = token === undefined ? [words] : [['AUTH', token], words];
      return Buffer.concat(all.map(command));
    }
    if (port === 'dle') return this.#record(key, value, token);
    const { method, path, body = '' } = consoleCall(key, value);
    const head = `${method} ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}`;
    return Buffer.from(`${head}\r\n\r\n${body}`);
  }

  /** Returns the sum of the samples whose names and labels match. */
  async metric(pattern: RegExp): Promise<number> {
    const headers = this.#adminToken ? { authorization: `Bearer ${this.#adminToken}` } : {};
    const response = await fetch(`http://127.0.0.1:${this.ports.http}/metrics`, { headers });
    const samples = (await response.text()).split('\n').filter((line) => line.startsWith('dle_'));
    return samples
      .filter((line) => pattern.test(line))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  async #record(key: string, value: string | undefined, token?: string): Promise<Buffer> {
    const connections = () => this.metric(/^dle_connections{port="dle"/);
    const before = await connections();
    const streams: Buffer[][] = [];
    const sockets: Sockets = {
      ...nodeSockets,
      connect: (address) => {
        const socket = nodeSockets.connect(address);
        const chunks: Buffer[] = [];
        const write = socket.write.bind(socket);
        streams.push(chunks);
        socket.write = (bytes, taken) => chunks.push(Buffer.from(bytes)) > 0 && write(bytes, taken);
        return socket;
      },
    };
    const client = new Client(
      { clock: systemClock, random: systemRandom, logger: silentLogger, sockets },
      { endpoints: [`127.0.0.1:${this.ports.dle}`], token },
    );
    await said(value === undefined ? client.get(key) : client.put(key, value));
    const bytes = streams.map((chunks) => Buffer.concat(chunks)).find((one) => one.includes(key))!;
    await client.close();
    await eventually('the end of the connection', async () => (await connections()) <= before);
    return bytes;
  }

  async #visitOwn(identity: Identity): Promise<Visitor> {
    const client = this.client(identity);
    return {
      get: (key) => said(client.get(key)),
      put: (key, value) => said(client.put(key, value).then(() => 'OK')),
    };
  }

  async #visitRedis({ token, tls }: Identity): Promise<Visitor> {
    const { socket, heard } = await this.open('redis', tls);
    let refusal: string | undefined;
    const ask = async (...words: string[]): Promise<string> => {
      const from = heard().length;
      socket.write(command(words));
      const reply = await eventually('a reply', () => {
        const isWhole = heard().length > from && heard().endsWith('\r\n');
        return isWhole || socket.destroyed ? heard().slice(from) || heard() : undefined;
      });
      return reply.trim().replace(/^\+|^\$\d+\r\n/, '');
    };
    if (token !== undefined) refusal = /^-.*/.exec(await ask('AUTH', token))?.[0];
    return {
      get: async (key) => refusal ?? ask('GET', key),
      put: async (key, value) => refusal ?? ask('SET', key, value),
    };
  }

  /** The name of the host says that the browser is on another machine. */
  async #visitConsole({ token, tls }: Identity): Promise<Visitor> {
    const headers: Record<string, string> = { host: CONSOLE_NAME };
    const agent = new (tls === undefined ? HttpAgent : HttpsAgent)({ keepAlive: true });
    onTestFinished(() => agent.destroy());
    const ask = async ({ body, ...call }: ConsoleCall): Promise<string> => {
      const options = { ...call, ...tls, headers, host: '127.0.0.1', port: this.ports.http };
      const request = tls === undefined ? httpRequest : httpsRequest;
      const asking = request({ ...options, agent, servername: 'localhost' }).end(body);
      // The answer may come before the whole body is sent.
      const [response] = await once(
        asking.on('error', () => {}),
        'response',
      );
      const cookie = response.headers['set-cookie']?.[0].split(';')[0];
      if (cookie !== undefined) headers.cookie = cookie;
      const answer = await text(response);
      return response.statusCode === 200 && call.method === 'POST' ? 'OK' : answer;
    };
    const login = token && (await ask({ method: 'POST', path: '/console/login', body: token }));
    const refusal = login === 'OK' ? undefined : login;
    return {
      get: async (key) => refusal ?? said(ask(consoleCall(key))),
      put: async (key, value) => refusal ?? said(ask(consoleCall(key, value))),
    };
  }
}

const CONSOLE_NAME = 'console.example';

interface ConsoleCall {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
}

function consoleCall(name: string, value?: string): ConsoleCall {
  const key = Buffer.from(name).toString('hex');
  if (value === undefined) return { method: 'GET', path: `/console/download?key=${key}` };
  const body = JSON.stringify({ key, value, revision: 0 });
  return { method: 'POST', path: '/console/write', body };
}

function command(words: readonly string[]): Buffer {
  return encodeCommand(words.map((word) => Buffer.from(word)));
}

function said(call: Promise<unknown>): Promise<string> {
  return call.then(String, ({ code, message }) => `${code} ${message}`);
}

export function readDoc(path: string): string {
  return readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');
}

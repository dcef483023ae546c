import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Client } from '@dle/client';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { put } from '../support/content.js';
import { PATIENCE_MS, STEADY_ELECTION_MS } from '../support/eventually.js';

export interface ConsoleCluster {
  readonly nodes: readonly DleNode[];
  readonly client: Client;
  /** The addresses of the consoles. */
  readonly urls: readonly string[];
  readonly close: () => Promise<void>;
}

/** Starts nodes in this process, each with a console. */
export async function startConsoles(
  size: number,
  more: NodeOptions = {},
  httpHost: (id: number) => string = () => '127.0.0.1',
): Promise<ConsoleCluster> {
  const ports = await freePorts(2 * size);
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-console-'));
  const endpoints = ports.slice(0, size).map((port) => `127.0.0.1:${port}`);
  const http = ports.slice(size);
  const nodes = await Promise.all(
    endpoints.map((_, at) =>
      createNode({
        id: at + 1,
        port: ports[at]!,
        peers: endpoints,
        dataDir,
        http: `${httpHost(at + 1)}:${http[at]}`,
        electionTimeoutMs: STEADY_ELECTION_MS,
        ...more,
      }),
    ),
  );
  const tls = more.tlsCa === undefined ? undefined : { ca: readFileSync(more.tlsCa) };
  const client = new Client({
    endpoints,
    token: more.adminToken,
    tls,
    requestTimeoutMs: PATIENCE_MS,
  });
  const close = async (): Promise<void> => {
    await client.close();
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(dataDir, { recursive: true, force: true });
  };
  await put(client, 'started', 'yes');
  return { nodes, client, urls: http.map((port) => `http://127.0.0.1:${port}/`), close };
}

export interface Asked {
  readonly status: number | undefined;
  readonly body: string;
  readonly headers: Readonly<Record<string, unknown>>;
}

/** Sends the headers as they are, also those that `fetch` would change. */
export async function ask(
  url: string,
  headers: Readonly<Record<string, string>> = {},
  body?: string,
): Promise<Asked> {
  return new Promise((resolve, reject) => {
    const asking = request(url, { headers, method: body === undefined ? 'GET' : 'POST' });
    asking.on('error', reject).on('response', (response) => {
      const { statusCode: status } = response;
      text(response).then((said) => resolve({ status, body: said, headers: response.headers }));
    });
    // With a text, Node would send the headers in its encoding.
    asking.end(body === undefined ? undefined : Buffer.from(body));
  });
}

/** Returns the header with which a browser proves the login. */
export async function logIn(url: string, token: string): Promise<{ cookie: string }> {
  const { headers } = await ask(`${url}console/login`, {}, token);
  return { cookie: `${headers['set-cookie']}`.split(';')[0]! };
}

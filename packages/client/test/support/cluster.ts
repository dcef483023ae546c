import { DleError, systemClock } from '@dle/common';
import { endOfTurn } from '@dle/common/internal';
import { world } from '@dle/virtual/testing';
import { expect, onTestFinished } from 'vitest';
import { type CallOptions, Client, type ClientComponents } from '../../src/index.js';
import { isVirtual, newMachine } from './machine.js';
import { MemoryStore } from './memory-store.js';
import { TestNode, type TestNodeOptions } from './test-node.js';

/** Starts a node that stops at the end of the test. */
export async function startNode(options: TestNodeOptions = {}): Promise<TestNode> {
  const node = await TestNode.start(options);
  onTestFinished(() => node.stop());
  return node;
}

/** Starts nodes that share a store. The first one leads, and the others name it as the leader. */
export async function startCluster(count = 3): Promise<TestNode[]> {
  const store = new MemoryStore();
  const nodes: TestNode[] = [];
  for (let node = 1; node <= count; node++) nodes.push(await startNode({ node, store }));
  for (const follower of nodes.slice(1)) follower.leader = nodes[0]!.address;
  return nodes;
}

/** Returns an address that refuses connections. */
export async function deadAddress(): Promise<string> {
  const node = await TestNode.start();
  await node.stop();
  return node.address;
}

/** Creates a client that starts at the first endpoint, and closes at the end of the test. */
export function createClient(
  nodes: readonly (TestNode | string)[],
  components: ClientComponents = {},
  options: { requestTimeoutMs?: number } = {},
): Client {
  const endpoints = nodes.map((node) => (typeof node === 'string' ? node : node.address));
  // Always 0: selects the first endpoint and the shortest backoff.
  const random = { nextUint32: () => 0 };
  const client = new Client(
    { ...newMachine().components, random, ...components },
    { endpoints, ...options },
  );
  onTestFinished(() => client.close({ timeoutMs: 0 }));
  return client;
}

/** Connects the client to every node. No node says that it leads meanwhile. */
export async function connectTo(client: Client, nodes: readonly TestNode[]): Promise<void> {
  const connect = async (node: TestNode): Promise<void> => {
    const before = node.statusOverrides;
    node.statusOverrides = { ...before, role: 'follower' };
    await client.status(node.address);
    node.statusOverrides = before;
  };
  await Promise.all(nodes.map(connect));
}

export function put(client: Client, key: string, options?: CallOptions): Promise<unknown> {
  return client.put(key, 'v', options);
}

/** Returns the error with which `promise` rejects. */
export async function failureOf(promise: Promise<unknown>): Promise<DleError> {
  const outcome = await promise.then(
    (value) => ({ value }),
    (error: unknown) => error,
  );
  expect(outcome).toBeInstanceOf(DleError);
  return outcome as DleError;
}

/** Waits until all callbacks that are ready have run. */
export function tick(): Promise<void> {
  return endOfTurn(isVirtual() ? world.clock : systemClock);
}

/** Transfers the memory of `value`. Node refuses if the memory is shared with other values. */
export function transfer(value: Uint8Array): void {
  try {
    structuredClone(value, { transfer: [value.buffer as ArrayBuffer] });
  } catch (thrown) {
    expect(thrown).toMatchObject({ name: 'DataCloneError' });
  }
}

import type { ClientRequest } from '@dle/protocol';
import { world } from '@dle/virtual/testing';
import { onTestFinished } from 'vitest';
import { Client, type ClientComponents } from '../../src/index.js';
import { Coordination } from './coordination.js';
import { isVirtual, newMachine } from './machine.js';
import { silence, TestNode } from './test-node.js';

/**
 * Starts a node that supports transactions, sessions and locks, with a client. Both close at the
 * end of the test.
 */
export async function startCoordinating(components: ClientComponents = {}) {
  const node = await TestNode.start();
  onTestFinished(() => node.stop());
  const coordination = new Coordination();
  const usual: TestNode['behaviour'] = (request) => coordination.answer(request);
  node.behaviour = usual;
  const connect = (): Client => {
    const client = new Client(
      { ...newMachine().components, ...components },
      { endpoints: [node.address] },
    );
    onTestFinished(() => client.close());
    return client;
  };
  /** Executes the next request `op`, and closes the connection instead of answering. */
  const loseAnswer = (op: ClientRequest['op']): void => {
    node.behaviour = (request, rpc) => {
      if (request.op !== op) return usual(request, rpc);
      node.behaviour = usual;
      void usual(request, rpc);
      rpc.close();
      return silence(request, rpc);
    };
  };
  const countOf = (op: ClientRequest['op']): number =>
    node.requests.filter((request) => request.op === op).length;
  return { node, coordination, usual, connect, client: connect(), loseAnswer, countOf };
}

/** Waits until `look` returns a value. */
export async function eventually<T>(look: () => T | undefined | false): Promise<T> {
  if (isVirtual()) return world.until(String(look), look);
  for (;;) {
    const found = look();
    if (found !== undefined && found !== false) return found;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

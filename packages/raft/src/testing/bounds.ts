import type { CoreEffect, CoreOptions } from '../core/types.js';
import { check } from './check.js';
import type { TestNode } from './test-node.js';

/**
 * Checks that a leader respects its limits for uncommitted entries and for unanswered requests. A
 * single entry may exceed either limit, and an atomic entry group may exceed the first.
 */
export function checkBounds(
  node: TestNode,
  effects: readonly CoreEffect[],
  options: Omit<CoreOptions, 'id'>,
): void {
  for (const effect of effects) {
    if (effect.type === 'appendProposed') checkUncommitted(node, effect.firstIndex, options);
    if (effect.type !== 'send' || effect.message.type !== 'appendRequest') continue;
    const { to, previousIndex, lastIndex } = effect.message;
    if (lastIndex > previousIndex) checkWindow(node, to, previousIndex, lastIndex, options);
  }
}

function checkUncommitted(
  node: TestNode,
  firstIndex: number,
  { maxUncommittedBytes }: Omit<CoreOptions, 'id'>,
): void {
  const { commit, lastIndex } = node.core;
  const isGroup = node.log.entries[firstIndex - 1]!.isContinued;
  const bytes = bytesBetween(node, commit + 1, isGroup ? firstIndex - 1 : lastIndex);
  check(
    bytes <= maxUncommittedBytes || firstIndex <= commit + 1,
    `node ${node.id} has ${bytes} uncommitted bytes`,
  );
}

function checkWindow(
  node: TestNode,
  to: number,
  previousIndex: number,
  lastIndex: number,
  { maxAppendBytes, maxInflightAppends, maxInflightBytes }: Omit<CoreOptions, 'id'>,
): void {
  const bytes = bytesBetween(node, previousIndex + 1, lastIndex);
  check(
    bytes <= maxAppendBytes || lastIndex === previousIndex + 1,
    `node ${node.id} sends ${bytes} bytes in one request`,
  );
  const peer = node.core.status().peers.find(({ id }) => id === to);
  const { inflightAppends = 0, inflightBytes = 0 } = peer ?? {};
  check(
    inflightAppends <= maxInflightAppends &&
      (inflightBytes <= maxInflightBytes || inflightAppends === 1),
    `node ${node.id} has ${inflightAppends} unanswered requests of ${inflightBytes} bytes to node ${to}`,
  );
}

function bytesBetween({ log }: TestNode, from: number, to: number): number {
  return log.entries.slice(from - 1, to).reduce((sum, { bytes }) => sum + bytes, 0);
}

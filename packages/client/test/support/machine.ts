import { systemClock } from '@dle/common';
import { addressOf, type VirtualProcess } from '@dle/virtual';
import { world } from '@dle/virtual/testing';

export interface Machine {
  readonly host: string;
  readonly components: Pick<VirtualProcess['components'], 'clock'> &
    Partial<VirtualProcess['components']>;
}

/** Whether the test file has called `onVirtualTime()`. */
export function isVirtual(): boolean {
  return world !== undefined;
}

/** Returns where a further node or client runs: on a new virtual host, or in this process. */
export function newMachine(): Machine {
  if (!isVirtual()) return { host: '127.0.0.1', components: { clock: systemClock } };
  const { host, components } = world.process();
  return { host: addressOf(host), components };
}

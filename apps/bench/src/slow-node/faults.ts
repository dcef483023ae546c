import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerProcess } from '@dle/server/testing';

/** The node that a fault hits. */
interface Victim {
  readonly server: ServerProcess;
  /** Delays the messages between this node and the other members, in both directions. */
  readonly delayLinks: (ms: number) => void;
  /** Whether the measurement is over. */
  readonly isOver: () => boolean;
}

export interface Fault {
  readonly name: string;
  /** The query string with the settings of `slow-disk.ts`. */
  readonly disk?: string;
  readonly begin: (victim: Victim) => unknown;
}

function ofDisk(name: string, disk: string): Fault {
  return { name, disk, begin: ({ server }) => process.kill(server.pid!, 'SIGUSR2') };
}

export const FAULTS: readonly Fault[] = [
  ofDisk('its disk hangs', 'delayMs=3600000'),
  // The main thread writes the log, so a write that hangs stops the whole process.
  { name: 'it hangs in a write', begin: ({ server }) => server.pause() },
  ofDisk('an fsync takes 300 ms', 'delayMs=300'),
  ofDisk('its disk hangs for 0.8 s in 2', 'delayMs=800&everyMs=2000'),
  {
    name: 'it runs for 10 ms in 200',
    begin: async ({ server, isOver }) => {
      for (; !isOver(); await sleep(10)) {
        server.pause();
        await sleep(190);
        server.resume();
      }
    },
  },
  { name: 'it is 160 ms away', begin: ({ delayLinks }) => delayLinks(80) },
  {
    // TCP sends a lost packet again after 200 ms.
    name: 'it loses a sixth of its packets',
    begin: async ({ delayLinks, isOver }) => {
      for (; !isOver(); await sleep(20)) delayLinks(Math.random() < 1 / 6 ? 200 : 0);
    },
  },
];

import { Client } from '@dle/client';
import { DirectReads } from '@dle/client/internal';
import type { Clock, Logger } from '@dle/common';
import type { Dice } from '@dle/common/testing';
import type { Socket } from '@dle/net';
import { DIRECTORY_ADDRESS } from '@dle/net/internal';
import { startHolder } from '@dle/server/internal';
import { openFiles } from '@dle/server/internal/reader';
import { DirectoryNode, type Won } from '@dle/storage/internal/sharing';
import type { MemVfs } from '@dle/storage/testing';
import type { VirtualProcess, World } from '@dle/virtual';
import { HOST, type VirtualDirectory, VirtualFolder } from './virtual-directory.js';

const PLACE = { directory: '/data', nodeFolder: '/data/node-1' };
const SIZES = { segmentSize: 32 * 1024, logRetentionBytes: 0 };
const MAX_READ_MS = 0.5;
/** It is longer than all faults, so that no call may time out. */
const REQUEST_TIMEOUT_MS = 300_000;

export interface Machine {
  readonly world: World;
  readonly dice: Dice;
  readonly directory: VirtualDirectory;
  readonly vfs: MemVfs;
  loggerOf(name: string): Logger;
}

/** A process with a client of the directory, put together as `open` does. */
export class DirectoryProcess {
  readonly name: string;
  readonly process: VirtualProcess;
  readonly clock: Clock;
  readonly folder: VirtualFolder;
  readonly client: Client;
  readonly node: DirectoryNode<Socket, DirectReads>;
  /** The disk as its direct reads see it. */
  readonly disk: ReturnType<MemVfs['ofReader']>;
  /** When its own node last failed, which may leave the outcome of its writes unknown. */
  failedAt: number = Number.NEGATIVE_INFINITY;

  constructor(machine: Machine, name: string, use: 'application' | 'command' | 'readOnly') {
    this.name = name;
    this.process = machine.world.process(HOST);
    const { clock, random } = this.process.components;
    this.clock = clock;
    this.folder = new VirtualFolder(machine.directory, this.process, name);
    this.disk = machine.vfs.ofReader({
      now: () => clock.now(),
      setTimer: (callback, delayMs) => clock.setTimer(callback, delayMs),
      defer: (callback) => void clock.setTimer(callback, machine.dice.within(0, MAX_READ_MS)),
    });
    const logger = machine.loggerOf(name);
    const start = async (won: Won<Socket>) => {
      const components = { ...won, clock, random, logger, vfs: machine.vfs };
      const holder = await startHolder(components, { ...PLACE, sizes: SIZES });
      void holder.left.then((hasFailed) => {
        if (hasFailed) this.failedAt = machine.world.now;
      });
      return holder;
    };
    const isReadOnly = use === 'readOnly';
    const reader = { clock, random, vfs: this.disk, folder: this.folder };
    const files = new DirectReads(
      { clock, open: (events) => openFiles({ ...reader, ...events }, { ...PLACE, isReadOnly }) },
      isReadOnly,
    );
    const node = new DirectoryNode(
      { folder: this.folder, clock, random, start, files },
      { ...PLACE, role: isReadOnly ? 'command' : use },
    );
    this.node = node;
    this.client = new Client(
      { clock, random, sockets: node, local: node, isReadOnly },
      { endpoints: DIRECTORY_ADDRESS, requestTimeoutMs: REQUEST_TIMEOUT_MS },
    );
  }
}

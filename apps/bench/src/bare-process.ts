import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { FrameReader, FrameWriter, parseReply } from './probe-frames.js';
import { commandAt, type Distance, portAt } from './zones/distance.js';

const PROGRAM = join(import.meta.dirname, 'probe-process.js');

export interface Connection {
  readonly writer: FrameWriter;
  readonly close: () => void;
}

/** One process of the `Probe`, with the connections to it. */
export class BareProcess {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #exited: Promise<unknown>;
  readonly #onFailure: (error: Error) => void;
  readonly #sockets = new Set<Socket>();
  #port: number | undefined;
  #isStopping = false;

  /**
   * Stores the received data in `file`. Calls `onFailure` if the process ends before it is stopped.
   */
  constructor(file: string, onFailure: (error: Error) => void, distance?: Distance) {
    this.#onFailure = onFailure;
    // The child ends when its standard input closes, so it never outlives this process.
    const command = commandAt(distance, process.execPath, [PROGRAM, file]);
    this.#child = spawn(...command, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#exited = new Promise((resolve) => this.#child.once('close', resolve));
    this.#child.once('error', onFailure);
    this.#child.once('exit', (code, signal) => this.#fail(`it ended with ${signal ?? code}`));
  }

  /** Opens a connection over `distance`. The first call waits until the process listens. */
  async connect(onReply: (id: number) => void, distance?: Distance): Promise<Connection> {
    this.#port ??= Number(String(await once(this.#child.stdout, 'data')));
    const socket = connect(await portAt(distance, this.#port), '127.0.0.1');
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    socket.on('error', (error) => this.#fail(error.message));
    await once(socket, 'connect');
    const reader = new FrameReader((body) => onReply(parseReply(body).id));
    socket.on('data', (chunk: Buffer) => reader.push(chunk));
    return { writer: new FrameWriter(socket), close: () => socket.destroy() };
  }

  /** Kills the process. Resolves when it has ended. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const socket of this.#sockets) socket.destroy();
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  #fail(reason: string): void {
    if (!this.#isStopping)
      this.#onFailure(new Error(`a process of the limit probe failed: ${reason}`));
  }
}

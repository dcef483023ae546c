import { type Clock, type Logger, silentLogger } from '@dle/common';
import { Dice } from '@dle/common/testing';
import { MemVfs } from '@dle/storage/testing';
import { World } from '@dle/virtual';
import { DirectoryProcess } from './directory-process.js';
import { Answers, Program } from './program.js';
import { Reading } from './reading.js';
import { VirtualDirectory } from './virtual-directory.js';

/** The connections within one machine lose nothing, and take hardly any time. */
const NETWORK = {
  maxLatencyMs: 0.01,
  lost: 0,
  doubled: 0,
  overtaken: 0,
  cut: 0.05,
  windowBytes: 200_000,
  resendMs: 200,
  giveUpMs: 15_000,
};
const MAX_DISK_MS = 3;

/** One machine with a directory, the programs that have opened it, and what they have seen. */
export class MachineOfPrograms {
  readonly world: World;
  readonly dice: Dice;
  readonly directory: VirtualDirectory = new VirtualDirectory();
  readonly vfs: MemVfs;
  /** The programs that run. */
  readonly programs: Program[] = [];
  /** The process that has opened the directory with `readOnly`. */
  reader:
    | { readonly process: DirectoryProcess; readonly reading: Reading; stop(): Promise<void> }
    | undefined;
  /** The first broken promise. */
  problem: string | undefined;
  readonly answers: Answers = new Answers();
  /** How often a process has got the lock of the directory. */
  elections = 0;
  readonly #trace: ((line: string) => void) | undefined;
  /** Only a holder uses the disk. Its operations end with its process. */
  #diskUser: Program | undefined;
  #started = 0;

  constructor(seed: number, trace: ((line: string) => void) | undefined) {
    this.world = new World(seed, NETWORK);
    this.dice = new Dice(seed, 11);
    this.#trace = trace;
    const clock: Clock = {
      now: () => this.world.now,
      setTimer: (callback, delayMs) => this.#diskUser!.clock.setTimer(callback, delayMs),
      defer: (callback) => void clock.setTimer(callback, this.dice.within(0, MAX_DISK_MS)),
    };
    this.vfs = new MemVfs({ random: this.dice.random, clock });
    this.directory.onLocked = () => this.#elected(this.holder!);
  }

  /** The program that has the lock of the directory. */
  get holder(): Program | undefined {
    return this.programs.find(({ folder }) => folder === this.directory.lockOwner);
  }

  start(role: Program['role']): Program {
    const program = new Program(this, `${role} ${++this.#started}`, role);
    this.say(`${program.name} starts`);
    this.programs.push(program);
    return program;
  }

  /** Replaces the read-only process. It reads at once, whether a node runs or not. */
  startReader(): void {
    this.reader?.process.process.kill();
    const process = new DirectoryProcess(this, `reader ${++this.#started}`, 'readOnly');
    const stopping = new AbortController();
    const reading = new Reading(this, process, stopping.signal);
    this.say(`${process.name} starts`);
    const running = process.node.files
      .open()
      .then(() => reading.run())
      .catch((thrown: unknown) => this.fail(`a read of ${process.name} has failed: ${thrown}`));
    const stop = (): Promise<void> => {
      stopping.abort();
      return running;
    };
    this.reader = { process, reading, stop };
  }

  /** As SIGKILL. */
  kill(program: Program): void {
    if (!this.programs.includes(program)) return;
    if (this.holder === program) {
      this.vfs.kill();
      this.vfs.restart();
    }
    this.programs.splice(this.programs.indexOf(program), 1);
    program.process.kill();
    program.folder.unlock();
  }

  /** As `process.exit()`. */
  exit(program: Program): void {
    program.folder.exit();
    const { sockets } = program.folder;
    if (sockets.length > 0) this.fail(`${program.name} has exited, and left the socket ${sockets}`);
    this.kill(program);
  }

  fail(problem: string): void {
    this.say(problem);
    this.problem ??= `at ${this.world.now.toFixed(0)} ms: ${problem}`;
  }

  say(line: string): void {
    this.#trace?.(`${this.world.now.toFixed(1).padStart(9)} ms ${line}`);
  }

  loggerOf(name: string): Logger {
    if (this.#trace === undefined) return silentLogger;
    const log = (_: object, message: string): void => this.say(`${name}: ${message}`);
    return { ...silentLogger, info: log, warn: log, error: log };
  }

  #elected(program: Program): void {
    const { vfs } = this;
    this.say(`${program.name} has the lock of the directory`);
    if (vfs.openPaths.length > 0) {
      this.fail(`${program.name} holds the directory while ${this.#diskUser?.name} has it open`);
    }
    this.elections++;
    this.#diskUser = program;
    vfs.unwritable = () => program.cannotWrite;
  }
}

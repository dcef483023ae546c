import { mkdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { untilAborted } from '@dle/common/internal';
import type { BenchComponents } from '../in-turns.js';
import { Child } from './child.js';
import { flushFiles } from './flush-files.js';
import { SUBJECTS, type SubjectName } from './subject-names.js';

export interface StageOptions {
  readonly directory: string;
  readonly keys: number;
}

/** The subjects for one number of keys. Each is started and filled at its first use. */
export class Stage {
  readonly #components: BenchComponents;
  readonly #options: StageOptions;
  readonly #children = new Map<SubjectName, Child>();
  readonly #filled = new Set<SubjectName>();

  constructor(components: BenchComponents, options: StageOptions) {
    this.#components = components;
    this.#options = options;
  }

  /** Runs an action of `subject`. */
  async ask<Result>(subject: SubjectName, action: string, amount?: number): Promise<Result> {
    const child = this.#children.get(subject) ?? (await this.#begin(subject));
    return this.#until(child.ask<Result>(action, amount));
  }

  /** Starts a process for the directory of `subject`, without opening the store. */
  start(subject: SubjectName): Child {
    const { kind, env } = SUBJECTS[subject];
    const { keys } = this.#options;
    const child = new Child(kind, { directory: this.#directory(subject), keys, env });
    this.#children.set(subject, child);
    return child;
  }

  /** Closes `subject` if it runs, and ends its process. The data stays. */
  async close(subject: SubjectName): Promise<void> {
    if (!this.#children.has(subject)) return;
    await this.ask(subject, 'close');
    await this.kill(subject);
  }

  /** Kills the process of `subject`, like a crash. */
  async kill(subject: SubjectName): Promise<void> {
    await this.#children.get(subject)?.kill();
    this.#children.delete(subject);
  }

  /** Ends the process of `subject` and removes its data. */
  async remove(subject: SubjectName): Promise<void> {
    await this.kill(subject);
    this.#filled.delete(subject);
    await rm(this.#directory(subject), { recursive: true, force: true });
  }

  /** Ends all processes and removes their data. */
  async removeAll(): Promise<void> {
    await Promise.all([...this.#children.keys()].map((subject) => this.kill(subject)));
    rmSync(this.#options.directory, { recursive: true, force: true });
  }

  async #begin(subject: SubjectName): Promise<Child> {
    const isFilled = this.#filled.has(SUBJECTS[subject].host ?? subject);
    this.#components.progress(`${isFilled ? 'opening' : 'filling'} ${subject}`);
    if (!isFilled) mkdirSync(this.#directory(subject), { recursive: true });
    this.#filled.add(subject);
    const child = this.start(subject);
    await this.#until(child.ask(isFilled ? 'open' : 'fill'));
    // The files are flushed now, or the system would write them in the background during the
    // rounds.
    if (!isFilled) await this.#until(flushFiles(this.#directory(subject)));
    return child;
  }

  #until<Result>(work: Promise<Result>): Promise<Result> {
    return untilAborted(this.#components.signal, work);
  }

  #directory(subject: SubjectName): string {
    return join(this.#options.directory, SUBJECTS[subject].host ?? subject);
  }
}

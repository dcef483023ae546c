/** Log entries that hold an application's own commands, for a state machine of that application. */

import { DleError, equalBytes, MAX_VALUE_BYTES, toBytes } from '@dle/common';
import { bytesOf } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import { RecordKind, type RecordView, recordBytes } from '@dle/storage/internal';
import type { StateMachine } from '../driver/ports.js';
import type { LogProposal } from './log-proposal.js';

/** Each command is a put of this key, so compaction drops the commands that the log has purged. */
const KEY = toBytes('command');

/**
 * Returns the proposal of one command for `RaftNode.propose`. It copies the bytes. A string is
 * encoded as UTF-8.
 *
 * @throws DleError `DLE_VALUE_TOO_LARGE`: more than 8 MiB; `DLE_INVALID_ARGUMENT`
 */
export function commandProposal(command: Uint8Array | string): LogProposal {
  const given = bytesOf(command, 'command');
  if (given.length > MAX_VALUE_BYTES) {
    const message = `a command has at most ${MAX_VALUE_BYTES} bytes, not ${given.length}`;
    throw new DleError('DLE_VALUE_TOO_LARGE', message);
  }
  const value = new Uint8Array(given);
  return {
    bytes: recordBytes(KEY.length, value.length),
    write: (builder) => builder.put(KEY, value),
  };
}

export interface CommandMachineOptions {
  /**
   * Gets each committed command once, in order, with the index of its entry. It may keep the bytes.
   * It must be synchronous and deterministic. If it throws, the node stops.
   */
  readonly apply: (command: Uint8Array, index: number) => void;
  /** For a state on disk: the index of the last command that it contains. Default 0. */
  readonly appliedIndex?: number | undefined;
}

/** The state machine for the entries of `commandProposal`. `store` is that of the `RaftLog`. */
export class CommandMachine implements StateMachine {
  readonly canPause: boolean = true;
  readonly #store: LogStore;
  readonly #apply: CommandMachineOptions['apply'];
  /** The commands up to this index are skipped. */
  readonly #storedIndex: number;
  #appliedIndex: number;
  #savedIndex: number;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(store: LogStore, { apply, appliedIndex = 0 }: CommandMachineOptions) {
    const { firstIndex, commit } = store.log;
    if (typeof apply !== 'function') {
      throw new DleError('DLE_INVALID_ARGUMENT', 'new CommandMachine: apply must be a function');
    }
    if (!Number.isSafeInteger(appliedIndex) || appliedIndex < firstIndex - 1) {
      const message =
        `new CommandMachine: the log begins at index ${firstIndex}, so appliedIndex must be a ` +
        `whole number from ${firstIndex - 1}: restore a snapshot of the state`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#store = store;
    this.#apply = apply;
    this.#storedIndex = appliedIndex;
    this.#savedIndex = appliedIndex;
    // A crash can lose the newest commit index, and the driver needs an applied index that is not
    // above it.
    this.#appliedIndex = Math.min(appliedIndex, commit);
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** The log is purged at most up to this index: the option `appliedIndex`, or that of `saved`. */
  get savedIndex(): number {
    return this.#savedIndex;
  }

  /**
   * Says that the state with all commands up to `index` is flushed to disk, and that the next start
   * will pass at least this `appliedIndex`.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`
   */
  saved(index: number): void {
    if (
      !Number.isSafeInteger(index) ||
      index > Math.max(this.#store.log.commit, this.#savedIndex)
    ) {
      throw new DleError(
        'DLE_INVALID_ARGUMENT',
        `saved: ${index} is not the index of an applied command`,
      );
    }
    this.#savedIndex = Math.max(this.#savedIndex, index);
  }

  apply(index: number, shouldPause?: (appliedIndex: number) => boolean): void {
    const store = this.#store;
    let current = Math.max(this.#appliedIndex, this.#storedIndex) + 1;
    let end = index;
    const applyRecord = ({ kind, key, value, index: at }: RecordView): void => {
      if (at > current && at <= end && shouldPause?.(at - 1)) end = at - 1;
      if (at > end) return;
      current = at;
      if (kind === RecordKind.put && equalBytes(key, KEY)) this.#apply(new Uint8Array(value), at);
    };
    // The spans double, so that a pause wastes the reading of no more entries than were applied.
    for (let from = current, span = 2; from <= end; from += span, span *= 2) {
      store.log.entries.visit(from, Math.min(end, from + span - 1), (batch, first, last) =>
        batch.slice(first, last).forEachRecord(applyRecord),
      );
    }
    // The store can purge only entries that it has applied.
    if (end > store.appliedIndex) store.apply(end);
    this.#appliedIndex = end;
  }
}

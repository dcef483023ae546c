import type { EntryBatchBuilder } from '@dle/storage/internal';
import type { Proposal } from '../driver/ports.js';

/**
 * A proposal that writes its records into the format of the log. The state machine must understand
 * them.
 */
export interface LogProposal extends Proposal {
  /**
   * Adds the records of the proposal. If there are several entries, ends all but the last one. Must
   * not throw: check the proposal before.
   */
  write(builder: EntryBatchBuilder): void;
}

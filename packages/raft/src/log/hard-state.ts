import { DleError } from '@dle/common';
import { assert, readUint64, writeUint64 } from '@dle/common/internal';
import type { Log } from '@dle/storage/internal';
import { DATA_LOSS_TERM_GAP } from '../core/core-state.js';

const VOTE_STATE = 'vote';
const VOTE_BYTES = 24;

interface Vote {
  readonly term: number;
  /** 0 if the node has not voted. */
  readonly vote: number;
  readonly lostData: boolean;
}

const NO_VOTE: Vote = { term: 0, vote: 0, lostData: false };

/**
 * Term and vote of a node (HardState in etcd). They are records of the log and become durable in
 * the order in which everything was written, so a term is always durable before its entries.
 */
export class HardState implements Vote {
  readonly #log: Log;
  readonly term: number;
  /** 0 if the node has not voted in this term. */
  readonly vote: number;
  /** Whether the log may lack acknowledged entries; see `RecoveredState`. */
  readonly lostData: boolean;

  /** @throws DleError `DLE_FORMAT` */
  constructor(log: Log) {
    this.#log = log;
    const bytes = log.localState(VOTE_STATE);
    const { term, vote, lostData } = bytes === undefined ? NO_VOTE : decode(bytes);
    this.term = term;
    this.vote = vote;
    this.lostData = lostData;
  }

  /** Writes the new state. Returns the sequence number of the frame that makes it durable. */
  save(term: number, vote: number, lostData: boolean): number {
    assert(term >= this.term, 'the new term is lower than the recovered term');
    return this.#log.setLocalState(VOTE_STATE, encode({ term, vote, lostData }));
  }
}

/**
 * Returns the local states for a new, empty log that replaces a damaged one. `states` are those
 * that could be saved from the damaged log. The term is so much higher that no earlier vote or
 * acknowledgement of the node counts. The node is marked as having lost data until it has all
 * committed entries again.
 *
 * @param leastTerm a term that the node has reached, if it is known from elsewhere. The saved
 *   states may lack the term.
 */
export function lostDataStates(
  states: ReadonlyMap<string, Uint8Array>,
  leastTerm: number = 0,
): Map<string, Uint8Array> {
  const bytes = states.get(VOTE_STATE);
  const known = bytes?.length === VOTE_BYTES ? decode(bytes).term : 0;
  const term = Math.max(known, leastTerm) + DATA_LOSS_TERM_GAP;
  return new Map([...states, [VOTE_STATE, encode({ term, vote: 0, lostData: true })]]);
}

/** `0 term u64   8 vote u64   16 lost data u64: 1, or 0` */
function encode({ term, vote, lostData }: Vote): Uint8Array {
  const bytes = new Uint8Array(VOTE_BYTES);
  const view = new DataView(bytes.buffer);
  writeUint64(view, 0, term);
  writeUint64(view, 8, vote);
  writeUint64(view, 16, lostData ? 1 : 0);
  return bytes;
}

/** @throws DleError `DLE_FORMAT` */
function decode(bytes: Uint8Array): Vote {
  if (bytes.length !== VOTE_BYTES) {
    const message = `the stored vote must have ${VOTE_BYTES} bytes, not ${bytes.length}`;
    throw new DleError('DLE_FORMAT', message);
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const mark = readUint64(view, 16);
  if (mark > 1) throw new DleError('DLE_FORMAT', `the lost-data flag must be 0 or 1, not ${mark}`);
  return { term: readUint64(view, 0), vote: readUint64(view, 8), lostData: mark === 1 };
}

import { latin1 } from '@dle/common/internal';
import type { EntryDraft } from '../records/batch.js';
import type { LatestState } from '../records/latest-state.js';
import {
  decodeNumber,
  encodeNumber,
  SCRIPT_AGES,
  SCRIPTS,
  scriptAgeKey,
  scriptKey,
} from '../records/system-keys.js';

/**
 * This many scripts of `EVAL` are stored. Some applications generate a new source for each call.
 */
const MAX_UNLOADED_SCRIPTS = 4_096;
/** `SCRIPT LOAD` fails at about this many scripts. Scripts in unapplied entries are not counted. */
const MAX_SCRIPTS = 3 * MAX_UNLOADED_SCRIPTS;
const MAX_SCRIPT_BYTES: number = 1024 * 1024;
/** A limit for listing that exceeds the number of scripts that a cluster can have. */
const LISTED_AT_MOST = 2 * MAX_SCRIPTS;
/** Holds the number that the next script of `EVAL` gets. */
const NEXT_KEY = scriptAgeKey('');

type State = Pick<LatestState, 'view' | 'keysInOrder' | 'scriptCount'>;

/**
 * The stored sources of Lua scripts, as one request sees and changes them.
 *
 * Scripts of `EVAL` are numbered and kept in a ring, in which each new script replaces the oldest.
 * A script that is still in use gets a new number before it would be replaced. Scripts of `SCRIPT
 * LOAD` have no number, and stay.
 */
export class StoredScripts {
  /**
   * On a full disk, `EVAL` does not store its script, so that a new script can still delete keys.
   */
  isDiskFull = false;
  readonly #state: State;
  /** The changed records, by their key as Latin-1 text. A delete has no value. */
  readonly #changes = new Map<string, { key: Uint8Array; value: Uint8Array | undefined }>();
  /** The change of the number of scripts. */
  #added = 0;
  /**
   * The last script that was read. Steps often repeat a script, and each read verifies its
   * checksum.
   */
  #last: { readonly sha: string; readonly source: Uint8Array | undefined } | undefined;

  constructor(state: State) {
    this.#state = state;
  }

  get(sha: string): Uint8Array | undefined {
    if (this.#last?.sha !== sha) this.#last = { sha, source: this.#read(scriptKey(sha)) };
    return this.#last.source;
  }

  /** Whether `put` would change something for a script of `EVAL`. */
  needsPut(sha: string, source: Uint8Array, isStored: boolean): boolean {
    if (this.isDiskFull) return false;
    if (!isStored) return this.#fits(source, false);
    if (this.#count < MAX_UNLOADED_SCRIPTS / 2) return false;
    const number = this.#numberAt(scriptAgeKey(sha));
    return number !== undefined && this.#numberAt(NEXT_KEY)! - number > MAX_UNLOADED_SCRIPTS / 2;
  }

  /** Returns false if there is no room for the script. */
  put(sha: string, source: Uint8Array, isLoaded: boolean): boolean {
    if (this.get(sha) === undefined) {
      if (!this.#fits(source, isLoaded)) return false;
      this.#change(scriptKey(sha), source);
      this.#added++;
    }
    if (!isLoaded) this.#enterRing(sha);
    else if (this.#read(scriptAgeKey(sha))) this.#change(scriptAgeKey(sha), undefined);
    return true;
  }

  clear(): void {
    this.#changes.clear();
    this.#last = undefined;
    this.#added = -this.#state.scriptCount;
    for (const range of [SCRIPTS, SCRIPT_AGES]) {
      for (const key of this.#state.keysInOrder(range, LISTED_AT_MOST))
        this.#change(key, undefined);
    }
  }

  /** @throws DleError `DLE_LIMIT` */
  write(draft: EntryDraft): void {
    for (const { key, value } of this.#changes.values()) {
      if (value === undefined) draft.delete(key);
      else draft.put(key, value);
    }
  }

  #fits(source: Uint8Array, isLoaded: boolean): boolean {
    if (source.length > MAX_SCRIPT_BYTES) return false;
    return !isLoaded || this.#count < MAX_SCRIPTS;
  }

  get #count(): number {
    return this.#state.scriptCount + this.#added;
  }

  #enterRing(sha: string): void {
    const number = this.#numberAt(NEXT_KEY) ?? 0;
    const place = scriptAgeKey(`${number % MAX_UNLOADED_SCRIPTS}`);
    this.#change(scriptAgeKey(sha), encodeNumber(number));
    const found = this.#read(place);
    const oldest = found && latin1(found);
    if (oldest && this.#numberAt(scriptAgeKey(oldest)) === number - MAX_UNLOADED_SCRIPTS) {
      this.#change(scriptKey(oldest), undefined);
      this.#change(scriptAgeKey(oldest), undefined);
      this.#added--;
    }
    this.#change(place, Buffer.from(sha, 'latin1'));
    this.#change(NEXT_KEY, encodeNumber(number + 1));
  }

  #numberAt(key: Uint8Array): number | undefined {
    const value = this.#read(key);
    return value && decodeNumber(value);
  }

  #read(key: Uint8Array): Uint8Array | undefined {
    const change = this.#changes.size === 0 ? undefined : this.#changes.get(latin1(key));
    return change === undefined ? this.#state.view(key) : change.value;
  }

  #change(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#last = undefined;
    this.#changes.set(latin1(key), { key, value });
  }
}

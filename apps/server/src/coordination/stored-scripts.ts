import type { EntryDraft } from '../state/batch.js';
import type { LatestState } from '../state/latest-state.js';
import { SCRIPTS, scriptIn, scriptKey } from '../state/system-keys.js';

/** The cluster stores about so many scripts: those of entries that are not applied do not count. */
const MAX_SCRIPTS = 8_192;
/** `EVAL` stores no more, because some applications make a new source for each call. */
const MAX_UNLOADED_SCRIPTS = MAX_SCRIPTS / 2;
const MAX_SCRIPT_BYTES: number = 1024 * 1024;
/** More than a cluster can have. */
const LISTED_AT_MOST = 4 * MAX_SCRIPTS;

type State = Pick<LatestState, 'view' | 'keysInOrder' | 'scriptCount'>;

/** The sources of Lua scripts, as one request sees and changes them. They are records. */
export class StoredScripts {
  /** `EVAL` then stores nothing, so that a new script can delete keys. */
  isDiskFull = false;
  readonly #state: State;
  /** By SHA-1. */
  readonly #added = new Map<string, Uint8Array>();
  /** The keys of all stored scripts, if the request deletes them. */
  #cleared: Uint8Array[] | undefined;

  constructor(state: State) {
    this.#state = state;
  }

  get(sha: string): Uint8Array | undefined {
    const added = this.#added.get(sha);
    return added ?? (this.#cleared === undefined ? this.#state.view(scriptKey(sha)) : undefined);
  }

  /** Returns false if there is no room for the script. */
  put(sha: string, source: Uint8Array, isLoaded: boolean): boolean {
    if (this.isDiskFull && !isLoaded) return false;
    const stored = this.#cleared === undefined ? this.#state.scriptCount : 0;
    const most = isLoaded ? MAX_SCRIPTS : MAX_UNLOADED_SCRIPTS;
    if (source.length > MAX_SCRIPT_BYTES || stored + this.#added.size >= most) return false;
    this.#added.set(sha, source);
    return true;
  }

  clear(): void {
    this.#added.clear();
    this.#cleared ??= this.#state.keysInOrder(SCRIPTS, LISTED_AT_MOST);
  }

  /** @throws DleError `DLE_LIMIT` */
  write(draft: EntryDraft): void {
    for (const key of this.#cleared ?? []) {
      if (!this.#added.has(scriptIn(key))) draft.delete(key);
    }
    for (const [sha, source] of this.#added) draft.put(scriptKey(sha), source);
  }
}

import { isDeepStrictEqual } from 'node:util';
import { type Clock, DleError, type Logger } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Vfs } from '@dle/storage/internal';
import { isMemberList, type Member } from '../../base/shared/member.js';
import { isIdList, isTextList, type Membership } from '../../state/records/membership.js';
import { readJsonFile, writeJsonFile } from './json-file.js';

/**
 * The identity is stored twice, because it is needed when other files in the directory are damaged.
 */
export const IDENTITY_NAMES = ['identity', 'identity.copy'] as const;

/**
 * The term ceiling is set this far above the current term, and raised when the term comes within
 * the margin. Elections and repairs of other members cannot use up the margin before the ceiling is
 * raised. A repair raises the term above the ceiling, so the range of terms is enough for a million
 * repairs.
 */
const CEILING_AHEAD = 2 ** 32;
const CEILING_MARGIN = 2 ** 31;

/** How often a node checks both copies, in milliseconds. */
const CHECK_MS = 60_000;

/**
 * What a node must know about itself if its store is damaged. It can then start with an empty store
 * as the same member.
 */
export interface Identity {
  /** Random id of the data directory. */
  readonly instance: string;
  readonly cluster: string;
  /** An upper bound of all terms in which this node has been. */
  readonly termCeiling: number;
  /** Voters in the last committed configuration that the node knows. Empty if it knows none. */
  readonly voters: readonly number[];
  /** Addresses of the members in that configuration. */
  readonly addresses: readonly string[];
  /** The members in that configuration. The file may lack them. */
  readonly members?: readonly Member[];
  /**
   * As in that configuration. A node without other members has no other copy of them if the entry
   * is damaged. The file may lack them.
   */
  readonly level?: number;
  readonly wantsTokens?: boolean;
  readonly adminHashes?: readonly string[];
  /**
   * Id of the newest log segment, or 0 if unknown. The log must have a segment with this id or a
   * higher one. If all files of the log are missing, only this shows that there was a log.
   */
  readonly lastSegment: number;
}

/**
 * Whether other members exist that can repair the node `self`. Whether they may do it at the moment
 * is decided by the leader (`RepairPermits`).
 */
export function canBeRepaired({ voters }: Identity, self: number): boolean {
  return voters.length === 0 || voters.some((id) => id !== self);
}

/**
 * Reads both copies of the identity and returns the newer one that is intact. Returns undefined if
 * there is none.
 */
export async function readIdentity(
  components: { readonly vfs: Vfs; readonly logger: Logger },
  directory: string,
): Promise<Identity | undefined> {
  let found: Identity | undefined;
  for (const name of IDENTITY_NAMES) {
    try {
      const record = await readJsonFile(components.vfs, directory, name);
      if (record === undefined) continue;
      const copy = parse(record);
      if (found === undefined || copy.termCeiling > found.termCeiling) found = copy;
    } catch (thrown) {
      const { code, message } = DleError.from(thrown);
      components.logger.warn(
        { code },
        `a copy of the node's identity file cannot be read: ${message}`,
      );
    }
  }
  return found;
}

/** Keeps both copies of the identity up to date. */
export class IdentityKeeper {
  readonly #vfs: Vfs;
  readonly #logger: Logger;
  readonly #directory: string;
  #identity: Identity;
  #isWriting = false;
  #hasChanged = false;
  readonly #closing = new AbortController();
  #watching: Promise<void> = Promise.resolve();
  /** The error of the last attempt to write, if that failed. */
  #failure: DleError | undefined;
  #last: Promise<void> = Promise.resolve();

  /** Starts to write `identity`. Await `settled` until it is on disk. */
  constructor(
    components: { readonly vfs: Vfs; readonly logger: Logger },
    directory: string,
    identity: Pick<Identity, 'instance' | 'cluster'> & Partial<Identity>,
  ) {
    this.#vfs = components.vfs;
    this.#logger = components.logger;
    this.#directory = directory;
    const nothing = { termCeiling: CEILING_AHEAD, voters: [], addresses: [], lastSegment: 0 };
    this.#identity = { ...nothing, ...identity };
    this.#write();
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** Resolves when the last change is on disk or could not be written. Never rejects. */
  get settled(): Promise<void> {
    return this.#last;
  }

  updateTerm(term: number): void {
    if (term > this.#identity.termCeiling - CEILING_MARGIN) {
      this.#update({ termCeiling: term + CEILING_AHEAD });
    }
  }

  updateMembers(voters: readonly number[], members: readonly Member[]): void {
    this.#updateIfChanged({ voters, members, addresses: members.map(({ address }) => address) });
  }

  updateSettings({ level, wantsTokens = false, adminHashes = [] }: Membership): void {
    this.#updateIfChanged({ level, wantsTokens, adminHashes });
  }

  #updateIfChanged(change: Partial<Identity>): void {
    const known = this.#identity;
    if (!isDeepStrictEqual({ ...known, ...change }, known)) this.#update(change);
  }

  updateSegment(lastSegment: number): void {
    if (lastSegment !== this.#identity.lastSegment) this.#update({ lastSegment });
  }

  /**
   * Must be called before the log is replaced by one with lower segment ids. Otherwise the next
   * start would take the new log for a damaged one.
   *
   * @throws DleError if the change cannot be written
   */
  async forgetSegments(): Promise<void> {
    this.#update({ lastSegment: 0 });
    await this.settled;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Checks both copies regularly until `close`. Nothing else reads them before they are needed. */
  watch(clock: Clock): void {
    this.#watching = this.#watch(clock);
  }

  /** Writes both copies again if one of them is missing, damaged or different. */
  async check(): Promise<void> {
    if (this.#isWriting || !(await this.#isDamaged())) return;
    const text = "a copy of the node's identity file is damaged or missing, and is written again";
    this.#logger[this.#failure === undefined ? 'warn' : 'debug']({}, text);
    this.#write();
    await this.settled;
  }

  /** Waits for the current write. Later changes are not written. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#watching;
    await this.settled;
  }

  async #watch(clock: Clock): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      await sleep(clock, CHECK_MS, signal);
      if (!signal.aborted) await this.check();
    }
  }

  async #isDamaged(): Promise<boolean> {
    const wanted = this.#identity;
    for (const name of IDENTITY_NAMES) {
      const found = await readJsonFile(this.#vfs, this.#directory, name).catch(() => undefined);
      // If the identity has changed meanwhile, that change is writing both copies.
      if (wanted !== this.#identity) return false;
      if (JSON.stringify(found) !== JSON.stringify(wanted)) return true;
    }
    return false;
  }

  #update(change: Partial<Identity>): void {
    this.#identity = { ...this.#identity, ...change };
    this.#write();
  }

  #write(): void {
    if (this.#closing.signal.aborted) return;
    this.#hasChanged = true;
    if (!this.#isWriting) this.#last = this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    const before = this.#failure;
    this.#failure = undefined;
    try {
      while (this.#hasChanged) {
        this.#hasChanged = false;
        const content = this.#identity;
        for (const name of IDENTITY_NAMES) {
          await writeJsonFile(this.#vfs, this.#directory, name, content);
        }
      }
    } catch (thrown) {
      // The node continues, because it needs the identity only if its store is damaged later.
      this.#failure = DleError.from(thrown);
      const { code, message } = this.#failure;
      const level = code === before?.code ? 'debug' : 'warn';
      this.#logger[level]({ code }, `the node's identity file cannot be written: ${message}`);
    } finally {
      this.#isWriting = false;
    }
  }
}

function parse(record: Readonly<Record<string, unknown>>): Identity {
  const { instance, cluster, termCeiling, voters, addresses, lastSegment, members } = record;
  const isValid =
    typeof instance === 'string' &&
    typeof cluster === 'string' &&
    Number.isSafeInteger(termCeiling) &&
    isIdList(voters) &&
    Array.isArray(addresses) &&
    addresses.every((address) => typeof address === 'string') &&
    Number.isSafeInteger(lastSegment) &&
    (members === undefined || isMemberList(members)) &&
    isTextList(record.adminHashes ?? []);
  if (isValid) return record as unknown as Identity;
  throw new DleError(
    'DLE_FORMAT',
    'the identity file has invalid fields, or is from a newer release',
  );
}

import { join } from 'node:path';
import { DleError, isDleError, toBytes, toText } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { type Floor, LogStore } from '@dle/storage';
import type { VfsFile } from '@dle/storage/internal';
import { RaftLog } from '../log/raft-log.js';
import type { Cluster } from './formation.js';
import type { Runtime } from './options.js';
import { readSnapshot, type Snapshot } from './snapshot-file.js';

const IDENTITY = 'member';
const SNAPSHOT = 'snapshot';
const DRAFTS = ['snapshot.saving', 'snapshot.receiving'] as const;

interface Identity {
  readonly address: string;
  readonly cluster: Cluster;
  /** What a member of the cluster that has replaced this one has said. */
  readonly dismissal?: string;
}

/**
 * The directory of a member: its log, its identity and one snapshot. A snapshot counts from the
 * moment at which it gets its name. `recover` then makes the log fit, also after a crash.
 */
export class MemberData {
  /** The id of this node for Raft. It is random, so a wiped member never votes as the old one. */
  readonly node: number;
  readonly address: string;
  readonly #runtime: Runtime;
  readonly #directory: string;
  #store: LogStore;
  #saved = { index: 0, bytes: 0 };

  static async open(runtime: Runtime, directory: string, address: string): Promise<MemberData> {
    const store = await openStore(runtime, directory);
    const data = new MemberData(runtime, directory, address, store);
    const owner = identityIn(store)?.address ?? address;
    if (owner !== address) {
      await store.close();
      const message = `${directory} belongs to the member at ${owner}: start ${address} with an empty directory`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    for (const name of DRAFTS) await data.#remove(join(directory, name));
    return data;
  }

  /** Opens the directory of a member of a cluster, at whatever address. It creates none. */
  static async openExisting(runtime: Runtime, directory: string): Promise<MemberData> {
    if ((await runtime.vfs.list(join(directory, 'log'))).length > 0) {
      const store = await openStore(runtime, directory);
      const address = identityIn(store)?.address;
      if (address !== undefined) return new MemberData(runtime, directory, address, store);
      await store.close();
    }
    const message = `${directory} has no data of a member: check the path, or use another survivor`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  private constructor(runtime: Runtime, directory: string, address: string, store: LogStore) {
    this.#runtime = runtime;
    this.#directory = directory;
    this.address = address;
    this.#store = store;
    this.node = Number.parseInt(store.log.storeId.slice(0, 12), 16) + 1;
  }

  get store(): LogStore {
    return this.#store;
  }

  /** The last index and the size of the durable snapshot. Both are 0 if there is none. */
  get saved(): { readonly index: number; readonly bytes: number } {
    return this.#saved;
  }

  /** Undefined until `enter` has been called on this directory. */
  get cluster(): Cluster | undefined {
    return identityIn(this.#store)?.cluster;
  }

  /** Binds the directory to a cluster. Only a recovery changes it. */
  enter(cluster: Cluster): Promise<void> {
    return this.#setIdentity({ address: this.address, cluster });
  }

  /** Why this directory must not run again. Undefined until `dismiss` has been called on it. */
  get dismissal(): string | undefined {
    return identityIn(this.#store)?.dismissal;
  }

  async dismiss(dismissal: string): Promise<void> {
    await this.#setIdentity({ ...identityIn(this.#store)!, dismissal });
  }

  async #setIdentity(identity: Identity): Promise<void> {
    const { log } = this.#store;
    await log.whenFlushed(log.setLocalState(IDENTITY, toBytes(JSON.stringify(identity))));
  }

  /**
   * Returns the snapshot, if there is one, and makes the log continue it. Raft must not be running.
   *
   * @param known the content of the snapshot, if the caller has just read it.
   */
  async recover(known?: Snapshot): Promise<Snapshot | undefined> {
    const snapshot = known ?? (await this.#read());
    const { log, floor } = this.#store;
    const { cluster } = this;
    if ((snapshot?.floor.index ?? 0) < floor.index) {
      throw this.#damaged(`the snapshot with the entries up to ${floor.index} is missing`);
    }
    if (snapshot === undefined) {
      // The first entry is the same in all logs of a cluster, also in those of later members.
      if (cluster !== undefined && log.lastIndex === 0) {
        const voters = cluster.founders.map(({ node }) => node).sort((a, b) => a - b);
        await new RaftLog(this.#store).bootstrap({ voters, members: cluster.founders });
      }
      return undefined;
    }
    if (cluster === undefined) throw this.#damaged('the log is missing');
    const { index, term } = snapshot.floor;
    const isInLog = index === floor.index || (index <= log.lastIndex && log.termAt(index) === term);
    if (!isInLog) await this.#restartLog(snapshot.floor);
    else if (index > log.commit) log.setCommit(index);
    this.#saved = { index, bytes: snapshot.state.length };
    return snapshot;
  }

  openSnapshot(): VfsFile {
    return this.#runtime.vfs.openSync(join(this.#directory, SNAPSHOT), { readOnly: true });
  }

  /** Creates the file for a new snapshot. The caller ends with `discard`, also after `publish`. */
  draft(name: (typeof DRAFTS)[number]): VfsFile {
    return this.#runtime.vfs.createSync(join(this.#directory, name));
  }

  /** Makes a complete draft, whose last entry is `index`, the snapshot. */
  async publish(draft: VfsFile, index: number): Promise<void> {
    const { vfs } = this.#runtime;
    const bytes = draft.size();
    await draft.datasync();
    await draft.close();
    await vfs.rename(draft.path, join(this.#directory, SNAPSHOT));
    await vfs.syncDirectory(this.#directory);
    this.#saved = { index, bytes };
  }

  /** Never rejects: a file that stays is removed at the next start. */
  async discard(draft: VfsFile): Promise<void> {
    await draft.close().catch(() => {});
    await this.#remove(draft.path);
  }

  #remove(path: string): Promise<void> {
    return this.#runtime.vfs.unlink(path).catch(() => {});
  }

  async #read(): Promise<Snapshot | undefined> {
    const { vfs } = this.#runtime;
    if (!(await vfs.list(this.#directory)).includes(SNAPSHOT)) return undefined;
    // The last process may have ended before the name of the file was durable.
    await vfs.syncDirectory(this.#directory);
    return readSnapshot(vfs, join(this.#directory, SNAPSHOT)).catch((thrown: unknown) => {
      throw isDleError(thrown, 'DLE_CORRUPT') ? this.#damaged(thrown.message) : thrown;
    });
  }

  /** Replaces the log by an empty one that begins after `floor`, and keeps vote and identity. */
  async #restartLog(floor: Floor): Promise<void> {
    const { log } = this.#store;
    const options = { storeId: log.storeId, floor };
    const { vfs } = this.#runtime;
    const importer = await LogStore.beginImport(join(this.#directory, 'log'), options, { vfs });
    try {
      if (!importer.isComplete)
        await importer.write({ after: undefined, records: EMPTY_BYTES, next: undefined });
      const states = log.localStates();
      await this.#store.close();
      await importer.finish(states);
    } finally {
      await importer.close();
    }
    this.#store = await openStore(this.#runtime, this.#directory);
  }

  #damaged(problem: string): DleError {
    const advice = `move ${this.#directory} away and start again, to get the data from the other members`;
    return new DleError('DLE_CORRUPT', `${problem}: ${advice}`);
  }
}

function identityIn({ log }: LogStore): Identity | undefined {
  const bytes = log.localState(IDENTITY);
  return bytes && JSON.parse(toText(bytes)!);
}

function openStore(runtime: Runtime, directory: string): Promise<LogStore> {
  return LogStore.open(join(directory, 'log'), { replicated: true }, runtime);
}

import { DleError, SeededRandom, silentLogger, toBytes } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { LogStore } from '@dle/storage';
import { recordBytes } from '@dle/storage/internal';
import { overrideVfs, withFlush } from '@dle/storage/test-support';
import { MemVfs } from '@dle/storage/testing';
import {
  DEFAULT_RAFT_CONFIG,
  type LogBase,
  type LogProposal,
  lostDataStates,
  type MembershipChange,
  type Message,
  type RaftConfig,
  RaftLog,
  RaftNode,
  type ReadLevel,
} from '../../src/index.js';

export const IDS = [1, 2, 3];
const DIRECTORY = '/node';
const CONFIG = { maxProposalBytes: 1024 * 1024, requestTimeoutMs: 5_000 };

/** A node with a real log on a simulated disk. Its messages are delivered at once. */
export class TestNode {
  readonly id: number;
  readonly vfs: MemVfs;
  /** Called by `Transport.flush`. */
  onSent: () => void = () => {};
  /** Whether flushes of the disk never complete. */
  hangs = false;
  /** Raft learns of each flush so much later. */
  flushDelayMs = 0;
  /** The disk takes so long for each flush, and the log starts no other meanwhile. */
  fsyncMs = 0;
  /** See `StateMachine`. */
  isAwaited = false;
  /** The state machine takes so long for each entry, as if it read a disk. */
  applyMs = 0;
  store!: LogStore;
  log!: RaftLog;
  raft!: RaftNode<LogProposal>;
  readonly #cluster: TestCluster;

  constructor(id: number, cluster: TestCluster) {
    this.id = id;
    this.#cluster = cluster;
    this.vfs = new MemVfs({ random: new SeededRandom(id), clock: cluster.clock });
  }

  async start(): Promise<void> {
    const { clock } = this.#cluster;
    const random = new SeededRandom(this.id);
    const options = { replicated: true, segmentSize: 64 * 1024, tailCacheBytes: 4 * 1024 };
    const vfs = overrideVfs(this.vfs, {}, (file) =>
      withFlush(file, () =>
        this.fsyncMs === 0
          ? file.datasync()
          : new Promise((done) => clock.setTimer(() => done(file.datasync()), this.fsyncMs)),
      ),
    );
    this.store = await LogStore.open(DIRECTORY, options, { vfs, clock, random });
    const log = new RaftLog(this.store);
    this.log = log;
    if (this.store.log.lastIndex === 0 && this.id === 1) {
      await log.bootstrap({ voters: IDS });
    }
    const { store } = this;
    const isAwaited = (): boolean => this.isAwaited;
    let readIndex = 0;
    const stateMachine = {
      get isAwaited() {
        return isAwaited();
      },
      get appliedIndex() {
        return store.appliedIndex;
      },
      readyUpTo: (index: number, retry: () => void): number => {
        if (this.applyMs === 0) return index;
        const next = store.appliedIndex + 1;
        if (next < index || readIndex < next) {
          const coming = readIndex < next ? next : next + 1;
          clock.setTimer(() => {
            readIndex = coming;
            retry();
          }, this.applyMs);
        }
        return Math.max(readIndex, store.appliedIndex);
      },
      apply: (index: number) => store.apply(index),
    };
    const listen = log.listen.bind(log);
    log.listen = (flushed, failed) =>
      listen((ticket) => {
        if (this.flushDelayMs > 0) clock.setTimer(() => flushed(ticket), this.flushDelayMs);
        else if (!this.hangs) flushed(ticket);
      }, failed);
    this.raft = await RaftNode.start(
      {
        log,
        transport: {
          send: (message, entries) => this.#cluster.deliver(message, entries),
          flush: () => this.onSent(),
        },
        stateMachine,
        snapshots: { send: (to, base) => this.#cluster.sendSnapshot(this, to, base) },
        clock,
        random,
        logger: silentLogger,
      },
      { ...DEFAULT_RAFT_CONFIG, id: this.id, ...CONFIG, ...this.#cluster.config },
    );
  }

  /** Installs a snapshot from another node if this node needs it. */
  async install(base: LogBase, exported: ReturnType<LogStore['exportSnapshot']>): Promise<void> {
    const { storeId } = this.store.log;
    const floor = this.log.floorOf(base);
    const { vfs } = this;
    const importer = await LogStore.beginImport(DIRECTORY, { storeId, floor }, { vfs });
    while (!importer.isComplete) await importer.write(await exported.read(importer.after, 3_000));
    this.raft.stop();
    const states = this.store.log.localStates();
    await this.store.close();
    if (this.raft.core.needsSnapshot(base)) await importer.finish(states);
    else await importer.abandon();
    await this.start();
  }

  /** Replaces a damaged store by an empty one, as a repair does. */
  async loseData(): Promise<void> {
    this.raft.stop();
    const states = this.store.log.localStates();
    await this.store.close();
    for (const name of await this.vfs.list(DIRECTORY))
      await this.vfs.unlink(`${DIRECTORY}/${name}`);
    const options = { replicated: true };
    const { clock } = this.#cluster;
    const random = new SeededRandom(9);
    const store = await LogStore.open(DIRECTORY, options, { vfs: this.vfs, clock, random });
    for (const [key, value] of lostDataStates(states)) store.log.setLocalState(key, value);
    await store.close();
    await this.start();
  }

  put(key: string, value: string): Promise<number> {
    const [keyBytes, valueBytes] = [toBytes(key), toBytes(value)];
    const proposal: LogProposal = {
      bytes: recordBytes(keyBytes.length, valueBytes.length),
      write: (builder) => builder.put(keyBytes, valueBytes),
    };
    return new Promise((resolve, reject) => {
      this.raft.propose(proposal, (error, index) => (error ? reject(error) : resolve(index)));
    });
  }

  readIndex(level?: ReadLevel): Promise<number> {
    return new Promise((resolve, reject) => {
      this.raft.read((error, index) => (error ? reject(error) : resolve(index)), level);
    });
  }

  changeMembers(change: MembershipChange): Promise<number> {
    return new Promise((resolve, reject) => {
      this.raft.changeMembers(change, (error, index) => (error ? reject(error) : resolve(index)));
    });
  }

  transfer(target?: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.raft.transfer(target, (error, leader) => (error ? reject(error) : resolve(leader)));
    });
  }

  get(key: string): string | undefined {
    const value = this.store.getSync(key);
    return value && Buffer.from(value).toString();
  }
}

/** Three nodes in one process, with a virtual clock. */
export class TestCluster {
  readonly clock: ManualClock = new ManualClock();
  readonly nodes: readonly TestNode[] = IDS.map((id) => new TestNode(id, this));
  /** Ids of disconnected nodes. */
  readonly cut = new Set<number>();
  /** Returns whether a message is lost. */
  loses: (message: Message) => boolean = () => false;
  /** Returns how many milliseconds a message takes. */
  delayOf: (message: Message) => number = () => 0;
  readonly config: Partial<RaftConfig>;

  constructor(config: Partial<RaftConfig> = {}) {
    this.config = config;
  }

  static async start(config?: Partial<RaftConfig>): Promise<TestCluster> {
    const cluster = new TestCluster(config);
    for (const node of cluster.nodes) await cluster.answered(node.start());
    return cluster;
  }

  async stop(): Promise<void> {
    for (const node of this.nodes) node.raft.stop();
    await this.answered(Promise.all(this.nodes.map((node) => node.store.close())));
  }

  deliver(message: Message, entries?: Uint8Array): void {
    if (this.cut.has(message.from) || this.cut.has(message.to) || this.loses(message)) return;
    const { raft } = this.nodes[message.to - 1]!;
    const [copy, bytes, ms] = [structuredClone(message), entries?.slice(), this.delayOf(message)];
    if (ms === 0) this.clock.defer(() => raft?.receive(copy, bytes));
    else this.clock.setTimer(() => raft?.receive(copy, bytes), ms);
  }

  async leader(): Promise<TestNode> {
    for (let waited = 0; waited < 10_000; waited += 50) {
      const leaders = this.nodes.filter(
        (node) => node.raft.isLeader && !this.cut.has(node.id) && !node.raft.stopped,
      );
      if (leaders.length === 1) return leaders[0]!;
      await this.clock.run(50);
    }
    throw new Error('no leader in ten seconds');
  }

  /** Returns the leader after all nodes have applied its first write, to the key `before`. */
  async settledLeader(): Promise<TestNode> {
    const leader = await this.leader();
    await this.answered(leader.put('before', 'it'));
    await this.clock.run(300);
    return leader;
  }

  async sendSnapshot(from: TestNode, to: number, base: LogBase): Promise<void> {
    const exported = from.store.exportSnapshot(from.log.floorOf(base).state);
    try {
      if (this.cut.has(to)) throw new DleError('DLE_UNAVAILABLE', 'the node is disconnected');
      await this.nodes[to - 1]!.install(base, exported);
    } finally {
      exported.close();
    }
  }

  followers(leader: TestNode): TestNode[] {
    return this.nodes.filter((node) => node !== leader);
  }

  /** Advances the clock until `answer` settles. Returns its value or error. */
  async answered<T>(answer: Promise<T>): Promise<T | DleError> {
    let settled: { value: T | DleError } | undefined;
    answer.then(
      (value) => {
        settled = { value };
      },
      (error: DleError) => {
        settled = { value: error };
      },
    );
    for (let waited = 0; waited < 10_000 && settled === undefined; waited += 5) {
      await this.clock.run(5);
    }
    if (settled === undefined) throw new Error('no answer in ten seconds');
    return settled.value;
  }
}

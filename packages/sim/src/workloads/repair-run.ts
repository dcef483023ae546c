import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { Client, json } from '@dle/client';
import { isDleError, silentLogger, toBytes } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import { PROTOCOL_RANGE, TcpClient } from '@dle/net';
import { accessRequest } from '@dle/protocol';
import { createNode, type DleNode } from '@dle/server';
import { repairNode } from '@dle/server/internal';
import { LogStore } from '@dle/storage';
import {
  EntryBatchBuilder,
  Namespace,
  RECORD_HEADER_BYTES,
  RecordKind,
  RecordView,
} from '@dle/storage/internal';
import { MemVfs } from '@dle/storage/testing';
import { addressOf } from '@dle/virtual';
import { type Machine, REDIS_PORT } from '../cluster/machine.js';
import { Connection, type Reply, type Words } from '../redis/connection.js';
import { ScriptedCluster } from './scripted-cluster.js';

const FOLDER = '/data/node-1';
const HOST = 401;
const KEYS = 20;
const MEMBERS = 200;
const JOBS = 3;
/** Longer than the run takes to write its data. Sessions end earlier. */
const TTL_MS = 15_000;
const OWN = '\xffdle';
const ADMINS = ['first admin', 'second admin'] as const;
const STRING = 'base'.repeat(5_000);

const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);
const MEMBER_NAMES = numbers(MEMBERS).map((n) => `member ${n}`.padEnd(50));

interface LogRecord {
  readonly path: string;
  readonly offset: number;
  readonly end: number;
  readonly key: string;
  readonly kind: RecordKind;
}

/** Each of these finds the records of one kind. The last of them gets a flipped bit. */
const TARGETS: Readonly<Record<string, (record: LogRecord) => boolean>> = {
  value: ({ key }) => key === 'key/7',
  configuration: ({ key }) => key === 'configuration',
  vote: ({ key }) => key === 'vote',
  token: ({ key, kind }) => key.startsWith(`${OWN}k`) && kind === RecordKind.put,
  revocation: ({ key, kind }) => key.startsWith(`${OWN}k`) && kind === RecordKind.delete,
  role: ({ key }) => key.startsWith(`${OWN}g`),
  lifetime: ({ key }) => key === `${OWN}texpiring`,
  deadline: ({ key }) => key.startsWith(`${OWN}x`) && key.endsWith('expiring'),
  'lifetime in a session': ({ key }) => key === `${OWN}towned`,
  'owner of a lock': ({ key }) => key.startsWith(`${OWN}o`) && key.endsWith('lock'),
  session: ({ key }) => key.startsWith(`${OWN}s`) && key[12] === '\0' && key.length === 17,
  head: ({ key }) => key === `${OWN}thash`,
  label: ({ key }) => key === 'list',
  page: ({ key }) => key.startsWith(`${OWN}p`),
  'page of a string': ({ key }) => key.startsWith(`${OWN}q`) && key.endsWith('\x01'),
  job: ({ key }) => key.startsWith('queue/jobs/ready/'),
};

function check(holds: boolean, violation: string): void {
  if (!holds) throw new Error(violation);
}

/** A node without peers. Each repair begins with a copy of its files in which one bit is flipped. */
class RepairRun {
  readonly #cluster: ScriptedCluster;
  readonly #machine: Machine;
  readonly #compacts: boolean;
  #revision = 0;

  constructor(seed: number) {
    this.#cluster = new ScriptedCluster(seed, { nodes: 1, spares: 0 });
    this.#machine = this.#cluster.machines[0]!;
    this.#compacts = seed % 2 === 0;
  }

  run(flips: number): Promise<void> {
    const { dice } = this.#cluster;
    return this.#cluster.run(async () => {
      // The nodes of this run take the address of the machine.
      await new Promise<void>((closed) => this.#machine.close(closed));
      const original = this.#newDisk();
      await this.#fill(original);
      const records = this.#compacts ? [] : recordsIn(original);
      for (const [name, isTarget] of this.#compacts ? [] : Object.entries(TARGETS)) {
        const { path, offset, end } = records.findLast(isTarget)!;
        // A damaged length hides where the record ends, and then costs all tokens of its time.
        const at = dice.between(offset + 12, dice.pick([offset + RECORD_HEADER_BYTES, end]) - 1);
        await this.#repair(original, path, at, name);
      }
      const paths = original.paths.filter((path) => /segment|sorted|manifest/.test(path));
      for (let flip = 0; flip < flips; flip++) {
        const path = dice.pick(paths);
        const used = original.contentOf(path).findLastIndex((byte) => byte !== 0);
        await this.#repair(original, path, dice.between(0, used), undefined);
      }
    });
  }

  async #fill(vfs: MemVfs): Promise<void> {
    const first = await this.#start(vfs);
    const anonymous = this.#client(undefined);
    await anonymous.put('first', '');
    await first.close();
    // The next leader replaces this group.
    await this.#beginGroup(vfs);
    const node = await this.#start(vfs);
    await anonymous.put('second', '');
    await anonymous.close();
    await this.#addToken(ADMINS[0], 'admin');
    const client = this.#client(ADMINS[0]);
    const { access } = client;
    await access.setRole('app', { read: [''], write: [''] });
    await this.#addToken('narrowed', 'app');
    const revoked = await this.#addToken('revoked', 'admin');
    await this.#addToken(ADMINS[1], 'admin');
    await access.revokeToken(revoked);
    await access.setRole('app', { read: [''] });
    for (const n of numbers(KEYS)) await client.put(`key/${n}`, `value ${n}`);
    for (const n of numbers(JOBS)) await client.queue('jobs', json()).add(`job ${n}`);
    for (const words of [
      ['SET', 'string', STRING],
      ['SETRANGE', 'string', 0, 'BASE'],
      ['HSET', 'hash', ...MEMBER_NAMES.flatMap((name) => [name, 'value'])],
      ['ZADD', 'zset', ...MEMBER_NAMES.flatMap((name, score) => [score, name])],
      ['RPUSH', 'list', ...MEMBER_NAMES],
    ]) {
      await this.#ask(ADMINS[0], words);
    }
    await client.put('expiring', 'value', { ttlMs: TTL_MS });
    const session = await client.session({ ttlMs: 5_000 });
    await client.put('owned', 'value', { session });
    this.#revision = (await client.lock('lock', { session })).token;
    if (this.#compacts) await this.#cluster.sleep(1_000);
    await node.close();
    await client.close({ timeoutMs: 0 });
    await this.#beginGroup(vfs);
  }

  /** Appends the first entries of a group, as a leader does that crashes before the last one. */
  async #beginGroup(vfs: MemVfs): Promise<void> {
    await using store = await LogStore.open(FOLDER, { replicated: true }, this.#partsOf(vfs));
    const { log } = store;
    const builder = new EntryBatchBuilder(log.lastIndex + 1, log.termAt(log.lastIndex));
    for (const n of numbers(2)) {
      builder.put(toBytes(`phantom/${n}`), EMPTY_BYTES);
      builder.opaque(Namespace.consensus, toBytes('more'), EMPTY_BYTES);
      builder.endEntry();
    }
    log.append(builder.finish());
  }

  /** `target` is undefined for a random place, which may cost more than one record. */
  async #repair(from: MemVfs, path: string, at: number, target: string | undefined): Promise<void> {
    const vfs = await this.#copy(from);
    vfs.flipBit(path, at, this.#cluster.dice.between(0, 7));
    try {
      const { notes = [], lost } = await this.#repairThroughCrash(vfs);
      await using _ = await this.#start(vfs);
      const token = await this.#checkTokens(notes, target);
      if (token === undefined) return;
      await using client = this.#client(token);
      // If the last record of the unfinished group is lost, nothing shows that it is a group.
      const phantoms = await client.count({ prefix: 'phantom/' });
      check(phantoms === 0 || (!target && lost.length > 0), 'an entry of no effect has one now');
      await this.#checkData(client, token, notes);
    } catch (thrown) {
      const place = `${target ?? 'random'}, at ${at} of ${path}`;
      throw new Error(`after a repair (${place}): ${(thrown as Error).message}`, { cause: thrown });
    }
  }

  async #repairThroughCrash(vfs: MemVfs) {
    const repair = () => repairNode(FOLDER, {}, this.#partsOf(vfs));
    vfs.plan({ crashAtOperation: this.#cluster.dice.between(1, 300) });
    const report = await repair().catch((thrown: unknown) => {
      if (!vfs.down) throw thrown;
      vfs.restart();
      vfs.plan({});
      return repair();
    });
    vfs.plan({});
    return report.earlier[0] ?? report;
  }

  /** Returns the token of an administrator, if one is left. */
  async #checkTokens(
    notes: readonly string[],
    target: string | undefined,
  ): Promise<string | undefined> {
    const mayWrite = async (token: string | undefined): Promise<boolean> => {
      await using client = this.#client(token);
      return await client.put('probe', '').then(
        () => true,
        (thrown: unknown) => {
          if (!isDleError(thrown, 'DLE_UNAUTHENTICATED', 'DLE_FORBIDDEN')) throw thrown;
          return false;
        },
      );
    };
    check(!(await mayWrite(undefined)), 'clients need no token');
    check(!(await mayWrite('revoked')), 'a revoked token is valid');
    check(!(await mayWrite('narrowed')), 'a role has its earlier rights');
    for (const token of ADMINS) if (await mayWrite(token)) return token;
    check(!target && notes.some((note) => note.includes('revoked')), 'no administrator is left');
    return undefined;
  }

  async #checkData(client: Client, token: string, notes: readonly string[]): Promise<void> {
    const keys = await client.count({ prefix: 'key/' });
    check(keys >= KEYS - 1, `${keys} of ${KEYS} keys are left`);
    const ask = (...words: Words) => this.#ask(token, words);
    const isNoted = (key: string) =>
      notes.some((note) => /^The Redis/.test(note) && note.includes(`"${key}"`));
    for (const [key, count, ...read] of [
      ['hash', 'HLEN', 'HKEYS', 'hash'],
      ['zset', 'ZCARD', 'ZRANGE', 'zset', 0, -1],
      ['list', 'LLEN', 'LRANGE', 'list', 0, -1],
    ] as const) {
      const [size, { length }] = [await ask(count, key), (await ask(...read)) as Reply[]];
      check(size === length, `the ${key} has ${length} members, and counts ${size}`);
      check(size === MEMBERS || isNoted(key), `the ${key} has lost members without a report`);
      const isGone = notes.includes(`The Redis value "${key}" is lost.`);
      check(length > MEMBERS / 2 || isGone, `the ${key} has only ${length} members`);
    }
    const string = await ask('GET', 'string');
    check(string === null || String(string).length === STRING.length, 'the string has changed');
    const jobs = (await client.queue('jobs', json()).counts()).ready;
    check(jobs >= JOBS - 1, `${jobs} of ${JOBS} jobs are left`);
    await this.#cluster.sleep(TTL_MS + 2_000);
    check((await client.get('expiring')) === undefined, 'a key does not expire');
    check((await client.get('owned')) === undefined, 'a key outlives its session');
    const lock = await client.tryLock('lock');
    check(lock !== undefined, 'a lock outlives its session');
    check(lock!.token > this.#revision + 1_000, 'the revisions leave no room for lost entries');
  }

  #start(vfs: MemVfs): Promise<DleNode> {
    const sockets = this.#cluster.network.socketsOf(this.#cluster.life, 1);
    const place = { id: 1, host: addressOf(1), port: 9_001, redisPort: REDIS_PORT };
    const small = this.#compacts && { segmentSize: 8_192, logRetentionBytes: 4_096 };
    return createNode(
      { ...place, ...small, insecure: true, dataDir: '/data' },
      { ...this.#partsOf(vfs), sockets, logger: silentLogger },
    );
  }

  #client(token: string | undefined): Client {
    const { life, network, dice } = this.#cluster;
    const sockets = network.socketsOf(life, HOST);
    return new Client(
      { clock: life.clock, random: dice.random, logger: silentLogger, sockets },
      { endpoints: [this.#machine.address], token },
    );
  }

  /** Returns the id of the token. The client would make it from real time and random numbers. */
  async #addToken(token: string, role: string): Promise<string> {
    const { life, network, dice } = this.#cluster;
    const sockets = network.socketsOf(life, HOST);
    const hello = { protocol: PROTOCOL_RANGE, role: 'client', lane: 'client' } as const;
    const connection = new TcpClient(
      { clock: life.clock, random: dice.random, logger: silentLogger, sockets },
      { addresses: [this.#machine.address], hello: () => ({ ...hello, token: ADMINS[0] }) },
    );
    const hash = createHash('sha256').update(token).digest('hex');
    const request = accessRequest({ action: 'addToken', hash, role, note: '', createdAt: 0 });
    await (await connection.connect({ timeoutMs: 5_000 })).request(request.control, request.raw);
    await connection.close();
    return hash.slice(0, 12);
  }

  async #ask(token: string, words: Words): Promise<Reply> {
    const connection = new Connection(this.#cluster, this.#cluster.life, HOST, this.#machine);
    await connection.send([['AUTH', token], words], 5_000);
    connection.close();
    const reply = connection.replies[1];
    const hasFailed = reply === undefined || Object.hasOwn(Object(reply), 'error');
    check(!hasFailed, `${words[0]} gets ${JSON.stringify(reply)}`);
    return reply as Reply;
  }

  async #copy(from: MemVfs): Promise<MemVfs> {
    const vfs = this.#newDisk();
    for (const path of from.paths) {
      await vfs.makeDirectory(posix.dirname(path));
      const file = vfs.createSync(path);
      file.writeSync([from.contentOf(path)], 0);
      await file.datasync();
      await file.close();
    }
    await vfs.syncDirectory(FOLDER);
    return vfs;
  }

  #newDisk(): MemVfs {
    return new MemVfs({ clock: this.#cluster.life.clock, random: this.#cluster.dice.random });
  }

  #partsOf(vfs: MemVfs) {
    return { vfs, clock: this.#cluster.life.clock, random: this.#cluster.dice.random };
  }
}

function recordsIn(vfs: MemVfs): LogRecord[] {
  const records: LogRecord[] = [];
  for (const path of vfs.paths.filter((each) => each.endsWith('.segment'))) {
    const record = new RecordView(vfs.contentOf(path));
    for (let offset = 0; offset < record.bytes.length; offset += 8) {
      if (record.bytes[offset] !== 0xd1 || record.bytes[offset + 2] !== RECORD_HEADER_BYTES)
        continue;
      record.read(offset);
      records.push({ path, offset, end: record.end, key: latin1(record.key), kind: record.kind });
      offset = record.end - 8;
    }
  }
  return records;
}

/** The workload `repair`. Throws at a violation. */
export function runRepair(seed: number, flips: number = 6): Promise<void> {
  return new RepairRun(seed).run(flips);
}

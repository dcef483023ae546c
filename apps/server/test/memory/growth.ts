import { getHeapSnapshot } from 'node:v8';

/** How closely a test looks. The warm-up and the first window have so many rounds each. */
const SIZES = {
  /** Finds a connection, a timer or a request that stays. */
  small: { rounds: 10, maxBytesPerRound: 400 },
  /** Finds less than an entry of a `Map` takes with its key. */
  full: { rounds: 40, maxBytesPerRound: 25 },
} as const;
export type Size = keyof typeof SIZES;
/** Each window has as many rounds as all before it, so that a table that leaks has to double. */
const WINDOWS = [1, 2, 4];
/** These classes do not say what keeps their content. */
const CONTAINERS = new Set(['Object', 'Array', 'Map', 'Set', 'OrderedMap', 'Promise']);
/** The size of their tables depends on when garbage is collected. Their values count at the keys. */
const WEAK = ['WeakMap', 'WeakSet'];
/** The field of what only V8 keeps, such as the data of its compilers. */
const ENGINE = 'V8';
/** The log and its caches grow up to their limits. The test of puts covers the store. */
const STORE = [
  'LogStore',
  'Log',
  'LogEntries',
  'BlockCache',
  'MemoryRun',
  'LogEntries',
  'EntrySizes',
  'TermRuns',
];

/** One use of something that comes and goes. Each round has a number of its own, for new names. */
export type Round = (n: number) => Promise<unknown>;

export interface Measuring {
  readonly size: Size;
  /** Resolves when all that may outlast a round for a while has ended. */
  readonly settle: () => Promise<unknown>;
  /** A class does not count with all that it keeps. A field, such as `Log.#tail`, only itself. */
  readonly ignored?: readonly string[];
  /** Fields that may grow by more bytes for each round, up to a limit of their own. */
  readonly allowed?: Readonly<Record<string, number>>;
  /** How many rounds of one use run at the same time. */
  readonly atOnce?: number | undefined;
}

/**
 * Runs the uses, and returns the fields whose memory grows with the rounds, with the bytes for each
 * round. A leak shows in every window. A pool that grows once, or late garbage, does not.
 *
 * The size of the heap would need many thousands of rounds, because compiled code changes it by
 * hundreds of kilobytes. Heap snapshots are exact, include buffers, and say what keeps the memory.
 */
export async function growthOf(
  uses: readonly Round[],
  { size, settle, ignored = [], allowed = {}, atOnce = 10 }: Measuring,
): Promise<Record<string, number>> {
  const uncounted = new Set([ENGINE, Snapshot.name, ...WEAK, ...STORE, ...ignored]);
  let done = 0;
  const snapshotAfter = async (rounds: number): Promise<Snapshot> => {
    const first = done;
    done += rounds;
    for (const round of uses) {
      let next = first;
      const work = async (): Promise<void> => {
        while (next < done) await round(next++);
      };
      await Promise.all(Array.from({ length: atOnce }, work));
    }
    await settle();
    return new Snapshot(uncounted);
  };
  const { rounds: first, maxBytesPerRound } = SIZES[size];
  let before = await snapshotAfter(first);
  let leaks: Record<string, number> | undefined;
  for (const rounds of WINDOWS.map((times) => times * first)) {
    const after = await snapshotAfter(rounds);
    const growing = [...after.growthSince(before)]
      .filter(([field]) => !uncounted.has(field))
      .map(([field, bytes]) => [field, Math.round(bytes / rounds)] as const)
      .filter(([field, bytes]) => bytes > Math.max(allowed[field] ?? 0, maxBytesPerRound))
      .filter(([field]) => leaks === undefined || field in leaks);
    leaks = Object.fromEntries(growing);
    if (growing.length === 0) break;
    before = after;
  }
  return leaks!;
}

function takeSnapshot(): string {
  const stream = getHeapSnapshot();
  const chunks: Buffer[] = [];
  // `read` returns only one chunk.
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

/**
 * The objects that a garbage collection leaves. Its tables lie outside the heap, so that the next
 * snapshot is no larger.
 */
class Snapshot {
  /** The bytes of each object by its id, which is the same in all snapshots. */
  readonly #bytes: Float64Array;
  /** By id, the last field or variable on the shortest path to the object. 0: it does not count. */
  readonly #fields: Uint32Array;
  readonly #fieldNames: string[] = ['', ENGINE];

  constructor(uncounted: ReadonlySet<string>) {
    const { snapshot, nodes, edges, strings } = JSON.parse(takeSnapshot());
    // A node begins with type, name, id, size and number of edges. An edge is type, name and node.
    const width: number = snapshot.meta.node_fields.length;
    const [[nodeTypes], [edgeTypes]] = [snapshot.meta.node_types, snapshot.meta.edge_types];
    const count = nodes.length / width;
    const firstEdges = new Uint32Array(count + 1);
    let lastId = 0;
    for (let node = 0; node < count; node++) {
      firstEdges[node + 1] = firstEdges[node]! + 3 * nodes[node * width + 4];
      lastId = Math.max(lastId, nodes[node * width + 2]);
    }
    this.#bytes = new Float64Array(lastId + 1);
    this.#fields = new Uint32Array(lastId + 1);
    const numbers = new Map<string, number>();
    const numberOf = (field: string): number =>
      numbers.getOrInsertComputed(field, () => this.#fieldNames.push(field) - 1);
    // A breadth-first search from the root.
    const [queue, fields] = [new Uint32Array(count), new Uint32Array(count)];
    fields[0] = this.#fieldNames.indexOf(ENGINE);
    for (let next = 0, end = 1; next < end; next++) {
      const node = queue[next]!;
      const [type, name] = [nodeTypes[nodes[node * width]], strings[nodes[node * width + 1]]];
      const isCode = type === 'code' || type === 'object shape';
      if (isCode || (type === 'object' && uncounted.has(name))) continue;
      const id = nodes[node * width + 2];
      this.#bytes[id] = nodes[node * width + 3];
      this.#fields[id] = fields[node]!;
      const isOwner = type === 'object' && !CONTAINERS.has(name);
      for (let at = firstEdges[node]!; at < firstEdges[node + 1]!; at += 3) {
        const [kind, to] = [edgeTypes[edges[at]], edges[at + 2] / width];
        if (kind === 'weak' || fields[to] !== 0) continue;
        const isNamed = isOwner && (kind === 'property' || kind === 'context');
        fields[to] = isNamed ? numberOf(`${name}.${strings[edges[at + 1]]}`) : fields[node]!;
        queue[end++] = to;
      }
    }
  }

  /** Returns the bytes that each field has gained. An object that moves to another one adds none. */
  growthSince(earlier: Snapshot): Map<string, number> {
    const grown = new Map<string, number>();
    for (let id = 0; id < Math.max(this.#bytes.length, earlier.#bytes.length); id++) {
      const bytes = (this.#bytes[id] ?? 0) - (earlier.#bytes[id] ?? 0);
      if (bytes === 0) continue;
      const owner = this.#fields[id] ? this : earlier;
      const field = owner.#fieldNames[owner.#fields[id]!]!;
      grown.set(field, (grown.get(field) ?? 0) + bytes);
    }
    return grown;
  }
}

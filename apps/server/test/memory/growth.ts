import { getHeapSnapshot } from 'node:v8';

/** How closely a test looks. The warm-up and the first window have so many rounds each. */
const SIZES = {
  /** Finds a connection, a timer or a request that stays. */
  small: { rounds: 10, maxBytesPerRound: 400 },
  /** Finds less than an entry of a `Map` takes with its key. */
  full: { rounds: 100, maxBytesPerRound: 25 },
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
  'EntryTable',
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
    return new Snapshot();
  };
  const { rounds: first, maxBytesPerRound } = SIZES[size];
  let before = await snapshotAfter(first);
  let leaks: Record<string, number> | undefined;
  for (const rounds of WINDOWS.map((times) => times * first)) {
    const after = await snapshotAfter(rounds);
    const growing = [...after.growthSince(before, uncounted)]
      .map(([field, bytes]) => [field, Math.round(bytes / rounds)] as const)
      .filter(([field, bytes]) => bytes > Math.max(allowed[field] ?? 0, maxBytesPerRound))
      .filter(([field]) => leaks === undefined || field in leaks);
    leaks = Object.fromEntries(growing);
    if (growing.length === 0) break;
    before = after;
  }
  return leaks!;
}

interface HeapObject {
  /** The last field or variable on the shortest path to it. */
  readonly field: string;
  readonly bytes: number;
}

function takeSnapshot(): Buffer {
  const stream = getHeapSnapshot();
  const chunks: Buffer[] = [];
  // `read` returns only one chunk.
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** The objects that a garbage collection leaves. */
class Snapshot {
  /** It stays outside the heap, so that the next snapshot is no larger. */
  readonly #json: Buffer = takeSnapshot();

  /** Returns the bytes that each field has gained. An object that moves to another one adds none. */
  growthSince(earlier: Snapshot, uncounted: ReadonlySet<string>): Map<string, number> {
    const [before, after] = [earlier.#objects(uncounted), this.#objects(uncounted)];
    const grown = new Map<string, number>();
    const add = (field: string, bytes: number): void => {
      if (!uncounted.has(field)) grown.set(field, (grown.get(field) ?? 0) + bytes);
    };
    for (const [id, { field, bytes }] of after) add(field, bytes - (before.get(id)?.bytes ?? 0));
    for (const [id, { field, bytes }] of before) if (!after.has(id)) add(field, -bytes);
    return grown;
  }

  /** Returns the objects by their ids, which are the same in all snapshots. */
  #objects(uncounted: ReadonlySet<string>): Map<number, HeapObject> {
    const { snapshot, nodes, edges, strings } = JSON.parse(this.#json.toString());
    // A node begins with type, name, id, size and number of edges. An edge is type, name and node.
    const width: number = snapshot.meta.node_fields.length;
    const [[nodeTypes], [edgeTypes]] = [snapshot.meta.node_types, snapshot.meta.edge_types];
    const firstEdges = [0];
    for (let at = 0; at < nodes.length; at += width) {
      firstEdges.push(firstEdges.at(-1)! + 3 * nodes[at + 4]);
    }
    const objects = new Map<number, HeapObject>();
    // A breadth-first search from the root.
    const fields = new Map([[0, ENGINE]]);
    for (const [node, field] of fields) {
      const [type, name] = [nodeTypes[nodes[node]], strings[nodes[node + 1]]];
      const isCode = type === 'code' || type === 'object shape';
      if (isCode || (type === 'object' && uncounted.has(name))) continue;
      objects.set(nodes[node + 2], { field, bytes: nodes[node + 3] });
      const isOwner = type === 'object' && !CONTAINERS.has(name);
      for (let at = firstEdges[node / width]!; at < firstEdges[node / width + 1]!; at += 3) {
        const kind = edgeTypes[edges[at]];
        if (kind === 'weak' || fields.has(edges[at + 2])) continue;
        const isNamed = isOwner && (kind === 'property' || kind === 'context');
        fields.set(edges[at + 2], isNamed ? `${name}.${strings[edges[at + 1]]}` : field);
      }
    }
    return objects;
  }
}

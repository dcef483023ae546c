import { seededRandom } from '../workload.js';
import { check, orderOf, rest, round, scrambled } from './application-subject.js';
import { BACKEND_DATABASES, type BackendDatabase, type Order } from './backend-databases.js';
import { BATCH_PUTS } from './draws.js';
import type { Subject, SubjectOptions } from './subject.js';
import type { Backend } from './subject-names.js';

const PAGE = 20;
const COUNTERS = 100;
/** The most sessions that are read. SQLite commits each by itself. */
const SESSIONS = 20_000;
const DAY_MS = 86_400_000;

/** A shop with sessions and counters, whose customers have each placed a page of orders. */
export async function backendSubject(
  { directory, keys }: SubjectOptions,
  kind: Backend,
): Promise<Subject> {
  const openDatabase = await BACKEND_DATABASES[kind]();
  const random = seededRandom();
  const customers = Math.floor(keys / PAGE);
  const orders = customers * PAGE;
  const customerOf = (id: number): string => scrambled(id % customers);
  const numberOf = (id: number): string => String(id).padStart(9, '0');
  const order = (id: number): Order => [customerOf(id), numberOf(id), orderOf(id)];
  let db: BackendDatabase;
  let sessions = 0;
  let writing: NodeJS.Timeout | undefined;

  type Call = (id: number) => unknown;
  const get: Call = async (id) => check((await db.get(customerOf(id), numberOf(id)))?.id === id);
  const newest: Call = async (id) => {
    const page = await db.newest(customerOf(id), PAGE);
    check(page.length === PAGE && page[PAGE - 1]!.value.id === id % customers);
  };
  const put: Call = (id) => db.put(...order(id));
  const session: Call = (id) => db.putSession(scrambled(sessions++), orderOf(id), DAY_MS);
  const readSessions = Math.min(orders, SESSIONS);
  const getSession: Call = async (id) =>
    check((await db.getSession(scrambled(id % readSessions)))?.id === id % readSessions);
  const increment: Call = (id) => db.increment(`${id % COUNTERS}`);
  const roundOf = (call: Call, callers?: number) => (ms: number) =>
    round(ms, () => call(random.nextUint32() % orders), callers);

  return {
    fill: async () => {
      db = await openDatabase(directory);
      for (let first = 0; first < orders; first += BATCH_PUTS) {
        const length = Math.min(BATCH_PUTS, orders - first);
        await db.load(Array.from({ length }, (_, at) => order(first + at)));
      }
    },
    /** Returns the milliseconds until the first read has ended. */
    open: async () => {
      const began = performance.now();
      db = await openDatabase(directory);
      await get(0);
      return performance.now() - began;
    },
    close: () => db.close(),
    rest: (quietMs) => rest(directory, quietMs),
    get: roundOf(get, 1),
    newest: roundOf(newest, 1),
    'get-session': roundOf(getSession, 1),
    /** Returns the milliseconds of the slowest get. */
    'slowest-get': async (ms) => {
      let slowest = 0;
      const timed: Call = async (id) => {
        const began = performance.now();
        await get(id);
        slowest = Math.max(slowest, performance.now() - began);
      };
      await roundOf(timed, 1)(ms);
      return slowest;
    },
    'fill-sessions': async () => {
      const put = (_: unknown, id: number) => db.putSession(scrambled(id), orderOf(id), DAY_MS);
      await Promise.all(Array.from({ length: readSessions }, put));
      sessions = Math.max(sessions, readSessions);
    },
    /** Overwrites this many orders a second from now on. */
    'write-at-rate': (rate) => {
      clearInterval(writing);
      const began = performance.now();
      let sent = 0;
      const write = (): void => {
        const due = ((performance.now() - began) * rate) / 1_000;
        for (; sent < due; sent++) void put(random.nextUint32() % orders);
      };
      if (rate > 0) writing = setInterval(write, 2);
    },
    put: roundOf(put),
    session: roundOf(session),
    increment: roundOf(increment),
    'put-alone': roundOf(put, 1),
    'session-alone': roundOf(session, 1),
    'increment-alone': roundOf(increment, 1),
  };
}

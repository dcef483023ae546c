/** The issues of a tracker, with a plain and a unique index, and flushed commits. */
import { seededRandom } from '../workload.js';
import { check, rest, round, scrambled } from './application-subject.js';
import { openSqlite } from './sqlite.js';
import type { Subject, SubjectOptions } from './subject.js';
import type { Tables } from './subject-names.js';

const PAGE = 50;
const BATCH = 1_000;
const ISSUES_OF_ORG = 200;

interface Issue {
  readonly org: string;
  readonly id: number;
  readonly slug: string;
  readonly status: string;
  readonly updatedAt: number;
  readonly title: string;
  readonly body: string;
}

type Result<T> = T | Promise<T>;

interface Tracker {
  load(issues: readonly Issue[]): unknown;
  get(org: string, id: number): Result<Issue | undefined>;
  find(org: string, slug: string): Result<Issue | undefined>;
  newest(org: string, status: string): Result<Issue[]>;
  insert(issue: Issue): unknown;
  /** Reads the issue, and stores it with a new time. */
  touch(org: string, id: number, updatedAt: number): unknown;
  close(): unknown;
}

async function openDle(directory: string): Promise<Tracker> {
  const { open, typed } = await import('@dle/dle');
  const db = await open(directory);
  const issues = await db.table('issues', {
    schema: typed<Issue>(),
    key: ['org', 'id'],
    indexes: { status: ['org', 'status', 'updatedAt'] },
    unique: { slug: ['org', 'slug'] },
  });
  return {
    load: (all) =>
      db.transact((tx) => {
        for (const issue of all) tx.insert(issues, issue);
      }),
    get: (org, id) => issues.get([org, id]),
    find: (org, slug) => issues.by.slug.get([org, slug]),
    newest: async (org, status) =>
      (await issues.by.status.page([org, status], { reverse: true, limit: PAGE })).items,
    insert: (issue) => issues.insert(issue),
    touch: (org, id, updatedAt) => issues.update([org, id], (issue) => ({ ...issue, updatedAt })),
    close: () => db.close(),
  };
}

function openPeer(directory: string): Tracker {
  const database = openSqlite(directory);
  database.exec(`
    create table if not exists issues (org text, id integer, slug text, status text,
      updatedAt integer, title text, body text, primary key (org, id)) without rowid;
    create index if not exists by_status on issues (org, status, updatedAt);
    create unique index if not exists by_slug on issues (org, slug)`);
  const select = (rest: string) =>
    database.prepare<Issue>(`select * from issues where org = ? ${rest}`);
  const [get, find] = [select('and id = ?'), select('and slug = ?')];
  const newest = select(`and status = ? order by updatedAt desc limit ${PAGE}`);
  const adding = database.prepare('insert into issues values (?, ?, ?, ?, ?, ?, ?)');
  const touch = database.prepare(
    'update issues set updatedAt = ? where org = ? and id = ? returning *',
  );
  const insert = ({ org, id, slug, status, updatedAt, title, body }: Issue) =>
    adding.run(org, id, slug, status, updatedAt, title, body);
  return {
    load: (all) => {
      database.exec('begin');
      for (const issue of all) insert(issue);
      database.exec('commit');
    },
    get: (org, id) => get.get(org, id),
    find: (org, slug) => find.get(org, slug),
    newest: (org, status) => newest.all(org, status),
    insert,
    touch: (org, id, updatedAt) => touch.all(updatedAt, org, id),
    close: () => database.close(),
  };
}

export function tablesSubject({ directory, keys }: SubjectOptions, kind: Tables): Subject {
  const random = seededRandom();
  const orgs = Math.floor(keys / ISSUES_OF_ORG);
  const filled = orgs * ISSUES_OF_ORG;
  const orgOf = (id: number): string => scrambled(id % orgs);
  const slugOf = (id: number): string => `issue-${scrambled(id)}`;
  const issueOf = (id: number): Issue => ({
    org: orgOf(id),
    id,
    slug: slugOf(id),
    status: Math.floor(id / orgs) % 2 === 0 ? 'open' : 'closed',
    updatedAt: 1_800_000_000_000 + id,
    title: `The export of ${scrambled(id + 1)} fails`,
    body: `Step ${scrambled(id + 2)} ends with an error. `.repeat(5),
  });
  let db: Tracker;
  let [next, updates] = [0, 0];
  const open = async (): Promise<void> => {
    db = await (kind === 'dle-tables' ? openDle : openPeer)(directory);
  };
  const load = (length: number) => db.load(Array.from({ length }, () => issueOf(next++)));
  const roundOf = (call: (id: number) => unknown, callers?: number) => (ms: number) =>
    round(ms, () => call(random.nextUint32() % filled), callers);

  return {
    fill: async () => {
      await open();
      while (next < filled) await load(Math.min(BATCH, filled - next));
    },
    open,
    close: () => db.close(),
    rest: (quietMs) => rest(directory, quietMs),
    get: roundOf(async (id) => check((await db.get(orgOf(id), id))?.id === id), 1),
    'get-unique': roundOf(
      async (id) => check((await db.find(orgOf(id), slugOf(id)))?.id === id),
      1,
    ),
    page: roundOf(async (id) => check((await db.newest(orgOf(id), 'open')).length === PAGE), 1),
    update: roundOf((id) => db.touch(orgOf(id), id, 1_900_000_000_000 + updates++)),
    insert: roundOf(() => db.insert(issueOf(next++))),
    load: async (ms) => {
      const [began, first] = [performance.now(), next];
      do await load(BATCH);
      while (performance.now() - began < ms);
      return { operations: next - first, elapsedMs: performance.now() - began };
    },
  };
}

// A message board with tables, sessions, paging, a live feed and a job queue. Any number of
// processes can serve one directory. With DB=dle://host:port,… the same code runs on a cluster.
//
//   node message-board.ts
import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { isDleError, json, open, type Transaction, typed, utf8 } from 'dle';
import Fastify, { type FastifyRequest } from 'fastify';

type User = { name: string; mail: string };
type Post = { id: number; author: string; text: string };

const SESSION = { ttlMs: Number(process.env.SESSION_MS ?? 3_600_000) };

const db = await open(process.env.DB ?? './data/board');
const users = await db.table('users', { schema: typed<User>(), key: ['mail'] });
const posts = await db.table('posts', { schema: typed<Post>(), key: ['id'] });
const sessions = db.space('session/', utf8);
const counters = db.space('count/', json<number>());
const welcomes = db.queue('welcomes', json<User>());

const app = Fastify({ logger: { level: 'warn' } });
const text = { type: 'string', minLength: 1, maxLength: 200 };
const object = (properties: object) => ({ type: 'object', properties });
const body = (fields: object) => ({ body: { ...object(fields), required: Object.keys(fields) } });

app.post<{ Body: User }>(
  '/users',
  { schema: body({ name: text, mail: { ...text, format: 'email' } }) },
  async (request, reply) => {
    const user = { name: request.body.name, mail: request.body.mail.toLowerCase() };
    const token = randomUUID();
    // All three writes happen, or none. Of two requests with one address, only one succeeds.
    const isNew = await db.transact(async (tx) => {
      if (await tx.get(users, user.mail)) return false;
      tx.insert(users, user);
      tx.put(sessions, token, user.mail, SESSION);
      tx.add(welcomes, user);
      return true;
    });
    if (!isNew) return reply.code(409).send({ message: `${user.mail} is taken` });
    return reply.code(201).send({ token });
  },
);

/** Returns the user of a request. A session expires when it has not been used for a while. */
async function userOf({ headers }: FastifyRequest): Promise<User | undefined> {
  const token = /^Bearer ([\w-]{36})$/.exec(headers.authorization ?? '')?.[1];
  const mail = token && (await sessions.get(token));
  if (!mail) return undefined;
  await sessions.touch(token, SESSION);
  return users.get(mail);
}

const post = (author: string, text: string) => async (tx: Transaction) =>
  tx.insert(posts, { id: await tx.update(counters, 'posts', (id = 0) => id + 1), author, text });

app.post<{ Body: Post }>('/posts', { schema: body({ text }) }, async (request, reply) => {
  const user = await userOf(request);
  if (!user) return reply.code(401).send({ message: 'no such session' });
  return reply.code(201).send(await db.transact(post(user.name, request.body.text)));
});

// The newest posts first. For the next page, pass the id of the last post as `before`.
app.get<{ Querystring: { before?: number } }>(
  '/posts',
  { schema: { querystring: object({ before: { type: 'integer' } }) } },
  async ({ query }) => (await posts.page([], { lt: query.before, reverse: true, limit: 20 })).items,
);

// Server-sent events. A browser that reconnects sends the last id, and so misses no post.
async function* feed(after: number, signal: AbortSignal): AsyncGenerator<string> {
  yield `id: ${after}\n\n`;
  try {
    for await (const { revision, changes } of posts.watch([], { after, signal })) {
      const added = changes.flatMap(({ value }) => value ?? []);
      yield `id: ${revision}\ndata: ${JSON.stringify(added)}\n\n`;
    }
  } catch (error) {
    // This browser was away for too long. The empty id lets it begin anew.
    if (isDleError(error, 'DLE_HISTORY_GONE')) yield 'id:\nevent: reload\ndata:\n\n';
    else if (!signal.aborted) throw error;
  }
}

const feeds = new Set<AbortController>();
app.addHook('preClose', async () => {
  for (const one of feeds) one.abort();
});
app.get<{ Headers: { 'last-event-id'?: number } }>(
  '/feed',
  {
    schema: {
      headers: object({ 'last-event-id': { type: 'integer', minimum: 0, maximum: 1e15 } }),
    },
  },
  async ({ headers }, reply) => {
    const end = new AbortController();
    feeds.add(end);
    reply.raw.on('close', () => feeds.delete(end) && end.abort());
    const after = headers['last-event-id'] ?? (await counters.entry('posts')).asOf;
    reply.type('text/event-stream').header('connection', 'close');
    return Readable.from(feed(after, end.signal));
  },
);

// Each process works on the queue. A job may run twice, but its transaction commits once.
await welcomes.work(async ({ name, mail }, run) => {
  console.log(`sending a mail to ${mail}`);
  await run.transact(post('board', `Welcome, ${name}!`));
});

const stopped = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
try {
  const { HOST = '127.0.0.1', PORT = '3000' } = process.env;
  const address = await app.listen({ host: HOST, port: Number(PORT) });
  console.log(`process ${process.pid} listens at ${address}`);
  console.log(`Watch:   curl -N ${address}/feed`);
  console.log(`Sign up: curl ${address}/users --json '{"name":"Ada","mail":"ada@example.com"}'`);
  console.log(`Post:    curl ${address}/posts --json '{"text":"Hi"}' --oauth2-bearer TOKEN`);
  console.log(`Read:    curl ${address}/posts`);
  await stopped;
} finally {
  await app.close();
  await db.close({ timeoutMs: 10_000 }); // waits for the running jobs
}
process.disconnect?.(); // lets a worker of node:cluster or pm2 exit

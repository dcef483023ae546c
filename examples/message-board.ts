// A message board with a unique index, sessions, paging, a live feed and a job queue. Any number of
// processes can serve one directory. With DB=dle://host:port,… the same code runs on a cluster.
//
//   node message-board.ts
import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { isDleError, json, open, utf8 } from 'dle';
import Fastify, { type FastifyRequest } from 'fastify';

type User = { name: string; mail: string };
type Post = { author: string; text: string };

const SESSION = { ttlMs: Number(process.env.SESSION_MS ?? 3_600_000) };
const PAGE = 20;

const db = await open(process.env.DB ?? './data/board');
const users = db.space('user/', json<User>());
const userByMail = db.space('mail/', utf8);
const sessions = db.space('session/', utf8);
const posts = db.space('post/', json<Post>());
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
    const [id, token] = [randomUUID(), randomUUID()];
    // All four writes happen, or none. Of two requests with one address, only one succeeds.
    const { succeeded } = await db.txn({
      if: [{ space: userByMail, key: user.mail, absent: true }],
      do: [
        { space: users, put: id, value: user },
        { space: userByMail, put: user.mail, value: id },
        { space: sessions, put: token, value: id, ...SESSION },
        welcomes.adding(user),
      ],
    });
    if (!succeeded) return reply.code(409).send({ message: `${user.mail} is taken` });
    return reply.code(201).send({ token });
  },
);

/** Returns the user of a request. A session expires when it has not been used for a while. */
async function userOf({ headers }: FastifyRequest): Promise<User | undefined> {
  const token = /^Bearer ([\w-]{36})$/.exec(headers.authorization ?? '')?.[1];
  const id = token && (await sessions.get(token));
  if (!id) return undefined;
  await sessions.touch(token, SESSION);
  return users.get(id);
}

app.post<{ Body: { text: string } }>(
  '/posts',
  { schema: body({ text }) },
  async (request, reply) => {
    const user = await userOf(request);
    if (!user) return reply.code(401).send({ message: 'no such session' });
    // `append` makes a key from the revision, so the posts sort by time.
    await posts.txn({
      do: [{ append: '', value: { author: user.name, text: request.body.text } }],
    });
    return reply.code(201).send({});
  },
);

// The newest posts first. For the next page, pass the id of the last post as `before`.
app.get<{ Querystring: { before?: string } }>(
  '/posts',
  { schema: { querystring: object({ before: text }) } },
  async ({ query: { before } }) => {
    const page = [];
    for await (const post of posts.range({ lt: before }, { reverse: true, limit: PAGE })) {
      page.push({ id: post.key, ...post.value });
    }
    return page;
  },
);

// Server-sent events. A browser that reconnects sends the last id, and so misses no post.
async function* feed(after: number, signal: AbortSignal): AsyncGenerator<string> {
  yield `id: ${after}\n\n`;
  try {
    for await (const { revision, changes } of posts.watch({}, { after, signal })) {
      const added = changes.flatMap((one) =>
        one.type === 'put' ? [{ id: one.key, ...one.value }] : [],
      );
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
    const after = headers['last-event-id'] ?? (await posts.entry('')).asOf;
    reply.type('text/event-stream').header('connection', 'close');
    return Readable.from(feed(after, end.signal));
  },
);

// Each process works on the queue. A job may run twice, but what it passes to `done` happens once.
await welcomes.work(async ({ name, mail }, { done }) => {
  console.log(`sending a mail to ${mail}`);
  done({ space: posts, append: '', value: { author: 'board', text: `Welcome, ${name}!` } });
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

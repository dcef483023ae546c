// A link shortener: Fastify with an embedded store. It needs no cluster. It answers a write when
// that is on disk, so no link and no click is lost if the process is killed.
//
//   node web-server.ts
import { json, LogStore } from 'dle/storage';
import Fastify from 'fastify';

type Link = { url: string; clicks: number };
type Named = { Params: { name: string } };

// One process at a time can write. In a restart, wait until the old process has ended.
const store = await LogStore.open(process.env.DATA_DIR ?? 'data/links', { lockTimeoutMs: 30_000 });
const links = store.space('link/', json<Link>());

const app = Fastify({ logger: { level: 'warn' } });
// Fastify runs this hook after the last request has ended.
app.addHook('onClose', () => store.close());

const body = {
  type: 'object',
  required: ['url'],
  properties: { url: { type: 'string', format: 'uri', pattern: '^https?://', maxLength: 2_000 } },
};
app.put<Named & { Body: { url: string } }>(
  '/links/:name',
  { schema: { body } },
  async ({ params: { name }, body: { url } }, reply) => {
    // `update` reads and writes in one step, so only one of two requests gets a name.
    // The route is idempotent: the same request again gets the same link.
    const link = await links.update(name, (stored) => stored ?? { url, clicks: 0 });
    return link?.url === url ? link : reply.code(409).send({ message: `${name} is taken` });
  },
);

app.get<Named>('/links/:name', async ({ params: { name } }, reply) => {
  return (await links.get(name)) ?? reply.code(404).send({ message: `no link ${name}` });
});

app.get<Named>('/go/:name', async ({ params: { name } }, reply) => {
  // A `get` and a `put` would lose clicks that arrive together.
  const link = await links.update(name, (old) => old && { ...old, clicks: old.clicks + 1 });
  return link ? reply.redirect(link.url) : reply.code(404).send({ message: `no link ${name}` });
});

const stopped = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
try {
  const { HOST = '127.0.0.1', PORT = '3000' } = process.env;
  const address = await app.listen({ host: HOST, port: Number(PORT) });
  console.log(`listening at ${address}; links on disk: ${await links.count()}`);
  const link = `-H content-type:application/json -d '{"url":"https://nodejs.org"}'`;
  console.log(`Add a link:   curl -X PUT ${address}/links/node ${link}`);
  console.log(`Follow it:    curl -i ${address}/go/node`);
  console.log(`Count clicks: curl ${address}/links/node`);
  await stopped;
} finally {
  await app.close();
}

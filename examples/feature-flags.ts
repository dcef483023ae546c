// Feature flags with a gradual rollout. Each process has all flags in memory: a test of a flag
// needs no request, changes arrive without polling, and the flags outlast an outage of the cluster.
//
//   node feature-flags.ts
import { createHash } from 'node:crypto';
import { type Codec, connect, json } from 'dle/client';
import { z } from 'zod';

const Flag = z.strictObject({
  percent: z.number().min(0).max(100),
  always: z.array(z.string()).optional(), // users who get the feature at any percentage
});
// People type these values, so the codec checks them. `json<Flag>()` would trust them.
const flagCodec: Codec<z.infer<typeof Flag>> = {
  encode: (flag) => JSON.stringify(flag),
  decode: (bytes) => Flag.parse(json().decode(bytes)),
};

const endpoints = process.env.DLE_ENDPOINTS ?? '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003';
await using client = await connect(endpoints).catch((error: unknown) => {
  console.error(`${error}\nStart a cluster with "npx dle up", or set DLE_ENDPOINTS.`);
  process.exit(1);
});
const stopped = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));

// Resolves when all flags are loaded, so the first request already gets the right answer.
const flags = await client.live('flag/', flagCodec, {
  onError: (key, { cause, message }) => {
    const reason = cause instanceof z.ZodError ? z.prettifyError(cause) : message;
    console.error(key === undefined ? reason : `${key} is invalid, and so off: ${reason}`);
  },
});

const isEnabled = (name: string, user: string): boolean => {
  const flag = flags.get(name);
  if (flag === undefined) return false;
  // A user gets the same answer in every process, and keeps the feature as the percentage grows.
  // With the name in the hash, each flag reaches other users first.
  const position = createHash('sha256').update(`${name}/${user}`).digest().readUInt32BE();
  return flag.always?.includes(user) || (position / 2 ** 32) * 100 < flag.percent;
};

// Stands for your request handlers.
const show = () => {
  const users = ['ada', 'bob', 'cy', 'dan', 'eve', 'fay', 'gus', 'hal'];
  const chosen = users.filter((user) => isEnabled('new-search', user));
  console.log(`new-search is on for ${chosen.length} of ${users.length}: [${chosen}]`);
};
flags.onChange(show);
client.on('state', ({ state }) => {
  if (state !== 'disconnected') return;
  console.error('no connection to the cluster: the flags stay as they are');
  show();
});
show();
console.log(`Roll it out: npx dle put flag/new-search '{"percent":50}'`);

await stopped;

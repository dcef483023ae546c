import { Client, type Lock, type Session } from '@dle/client';
import { isDleError } from '@dle/common';
import type { FencedWrite } from './fenced.js';

/**
 * A client process that repeatedly takes a lock and writes under it, to a file of its parent and to
 * a key. The parent can pause the process at any point. The process never checks whether it still
 * holds the lock, because late writes must be refused by their receiver.
 */

/** Messages from the process to its parent. */
export type FromHolder =
  /** Asks for the name of the last write in the file. */
  | { readonly type: 'readFile'; readonly token: number }
  | { readonly type: 'writeFile'; readonly write: FencedWrite }
  /** Sent before and after a write to the key. */
  | { readonly type: 'tried'; readonly write: FencedWrite }
  | { readonly type: 'written'; readonly write: FencedWrite }
  /** The process has the lock. `isKept` says that it never releases it. */
  | { readonly type: 'holds'; readonly isKept: boolean }
  /** An error that no fault explains. */
  | { readonly type: 'problem'; readonly text: string };

/**
 * Messages from the parent: the answer of the file (undefined or false if it has refused), the
 * request to keep the next lock for ever, and the request to end.
 */
export type ToHolder =
  | { readonly type: 'answer'; readonly value: string | boolean | undefined }
  | { readonly type: 'keep' }
  | { readonly type: 'end' };

/** The shortest time to live that sessions allow. */
const SESSION_TTL_MS = 5_000;
const TIMEOUT_MS = 2_500;
const REST_MS = 20;

const [name = '', lockKey = '', key = '', ...endpoints] = process.argv.slice(2);
const client = new Client({ endpoints });
let answered: (value: string | boolean | undefined) => void = () => {};
let isToKeep = false;
let isOver = false;
let session: Session | undefined;
let writes = 0;

process.on('message', (message: ToHolder) => {
  if (message.type === 'answer') answered(message.value);
  else if (message.type === 'keep') isToKeep = true;
  else isOver = true;
});
// Ends the process if its parent has ended.
process.on('disconnect', () => process.exit(isOver ? 0 : 1));

while (!isOver) {
  try {
    if (session === undefined || session.signal.aborted) {
      session = await client.session({ ttlMs: SESSION_TTL_MS, timeoutMs: TIMEOUT_MS });
    }
    const lock = await client.lock(lockKey, { session, timeoutMs: TIMEOUT_MS });
    const isKept = isToKeep;
    await tell({ type: 'holds', isKept });
    if (isKept) await new Promise(() => {});
    try {
      await workWith(lock);
    } finally {
      // Without the release, no other client would get the lock while this session lives.
      await lock.release();
    }
  } catch (thrown) {
    // Injected faults cause only a `DleError`. Any other error is a bug.
    if (!isDleError(thrown)) await tell({ type: 'problem', text: `${thrown}` });
  }
  await new Promise((resolve) => setTimeout(resolve, REST_MS));
}
await client.close();
process.disconnect?.();

async function workWith(lock: Lock): Promise<void> {
  const { token } = lock;
  const inFile = await ask({ type: 'readFile', token });
  if (typeof inFile === 'string') {
    const write = { token, name: nextName(), before: inFile };
    await ask({ type: 'writeFile', write });
  }
  const found = await client.get(key, { timeoutMs: TIMEOUT_MS });
  const write = { token, name: nextName(), before: Buffer.from(found ?? []).toString() };
  await tell({ type: 'tried', write });
  const options = { whileHeld: lock, timeoutMs: TIMEOUT_MS };
  await client.put(key, write.name, options);
  await tell({ type: 'written', write });
}

function nextName(): string {
  return `${name}.${writes++}`;
}

function ask(message: FromHolder): Promise<string | boolean | undefined> {
  return new Promise((resolve, reject) => {
    answered = resolve;
    tell(message).catch(reject);
  });
}

/** Resolves when the message is sent. It then arrives even if this process is killed. */
function tell(message: FromHolder): Promise<void> {
  return new Promise((resolve, reject) => {
    process.send!(message, (error: Error | null) => (error === null ? resolve() : reject(error)));
  });
}

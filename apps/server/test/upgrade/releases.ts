import { join } from 'node:path';
import type { Client, Codec } from '@dle/client';
import { buildCommit } from '@dle/harness';

/** The release before this one. The hash is whole, because a short one can become ambiguous. */
export const PREVIOUS = {
  commit: '5da98910b831eb09c5bf3c23783d5a959c297f2a',
  version: '0.8.0',
  level: 9,
} as const;

export interface Release {
  /** Paths of its `dle-server` and its `dle`. */
  readonly server: string;
  readonly dle: string;
  readonly Client: typeof Client;
  readonly codecs: Readonly<Record<'json' | 'msgpack', () => Codec<unknown>>>;
}

/** Returns the previous release. The first call in a clone builds it from the history. */
export async function previousRelease(): Promise<Release> {
  const folder = await buildCommit(PREVIOUS.commit);
  const client = await import(join(folder, 'packages/client/dist/index.js'));
  return {
    server: join(folder, 'apps/server/bin/dle-server.js'),
    dle: join(folder, 'packages/client/bin/dle.js'),
    Client: client.Client,
    codecs: client,
  };
}

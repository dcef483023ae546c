import type { Client } from '@dle/client';
import { onTestFinished } from 'vitest';
import { z } from 'zod';
import { VirtualCluster } from '../support/virtual-cluster.js';

export const Issue = z.object({
  org: z.string(),
  id: z.int(),
  slug: z.string().nullable().optional(),
  status: z.enum(['open', 'closed']).default('open'),
  at: z.date().optional(),
  body: z.string().optional(),
});

export const ISSUES = {
  schema: Issue,
  key: ['org', 'id'],
  indexes: { status: ['org', 'status', 'at'] },
  unique: { slug: ['org', 'slug'] },
} as const;

export async function start(size: number = 1) {
  const cluster = await VirtualCluster.start(size);
  onTestFinished(() => cluster.close());
  const db = cluster.newClient();
  return { cluster, db, issues: await db.table('issues', ISSUES) };
}

export const issue = (id: number, more: Partial<z.input<typeof Issue>> = {}) => ({
  org: 'a',
  id,
  slug: `s${id}`,
  at: new Date(id),
  ...more,
});

export async function keysOf(db: Client, prefix: string): Promise<string[]> {
  return Array.fromAsync(db.range({ prefix }), ({ key }) => `${key}`);
}

export const WHOLE = { missing: 0, stale: 0, duplicates: [] };
export const INVALID = { code: 'DLE_INVALID_ARGUMENT' };

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { commonWith70 } from '@dle/redis/test-support';
import { expect } from 'vitest';
import { parseAddress } from '../../src/copier/address.js';
import { Report, type RunOptions, runCopy } from '../../src/copier/run.js';
import type { Line, TestServer } from './import-servers.js';

export const DLE = join(import.meta.dirname, '../../bin/dle.js');
export const BINARY = '\0\xff\r\n \xc3';

/** The source then has only the commands of each type. */
export const NO_DUMP = ['--rename-command', 'DUMP', ''];
export const AT_ONCE = ['--repl-diskless-sync-delay', '0'];

/** Runs the copier in this process. A side that is no URL is a file. */
export async function copy(
  from: string,
  to: string,
  more: Partial<RunOptions> = {},
): Promise<Report> {
  const { signal } = new AbortController();
  const [source, target] = [from, to].map((side) =>
    side.includes('://') ? parseAddress('side', side) : side,
  );
  const flags = { replaces: false, deletes: false, verifies: false, scope: {}, timeoutMs: 30_000 };
  const usual = { ...flags, dle: 'target', stop: signal, abort: signal, say: () => {} } as const;
  const options = { source: source!, target: target!, ...usual, ...more };
  const { deletes, verifies, finish } = options;
  const isStrict = deletes || verifies || finish !== undefined;
  const report = new Report({ verifies, isStrict, isPartial: false, target: 'dle' });
  await runCopy(options, report);
  return report;
}

/** Follows until `act` is done, which begins when the target is in step, and gets the messages. */
export async function following(
  from: string,
  to: string,
  act: (said: readonly string[]) => Promise<unknown>,
  more: Partial<RunOptions> = {},
): Promise<Report> {
  const finishing = new AbortController();
  const said: string[] = [];
  let acting: Promise<unknown> | undefined;
  const say = (text: string): void => {
    said.push(text);
    if (text.startsWith('in step')) acting ??= act(said).finally(() => finishing.abort());
    // Its error is thrown when the copy has ended.
    acting?.catch(() => {});
  };
  const report = await copy(from, to, { finish: finishing.signal, say, replaces: true, ...more });
  await acting;
  return report;
}

export async function expectEqual(
  from: string,
  to: string,
  more: Partial<RunOptions> = {},
): Promise<void> {
  const report = await copy(from, to, { verifies: true, ...more });
  expect(report.isComplete, report.summary()).toBe(true);
}

export function dle(
  words: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<{ code: unknown; out: string; err: string }> {
  const options = { env: { ...process.env, ...variables } };
  return new Promise((resolve) => {
    const line = [DLE, 'import-redis', '--quiet', ...words];
    execFile(process.execPath, line, options, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    );
  });
}

export function repeated(count: number, make: (at: number) => string[]): string[] {
  return Array.from({ length: count }, (_, at) => make(at)).flat();
}

/** A list that is too long for one read. */
export const LONG_LIST = ['RPUSH', 'list', ...repeated(10_500, (at) => [`${at}`])];

/** Expects the same replies. Their lines may come in any order, if `isSorted` is false. */
export async function expectSame(
  source: TestServer,
  target: TestServer,
  lines: readonly Line[],
  isSorted = true,
): Promise<void> {
  const [expected, actual] = [await source.send(...lines), await target.send(...lines)];
  for (const [at, line] of lines.entries()) {
    const replies = [expected[at]!, actual[at]!].map((reply) =>
      Buffer.from(commonWith70(Buffer.from(reply, 'latin1'))).toString('latin1'),
    );
    const [left, right] = replies.map((reply) =>
      isSorted ? reply : reply.split('\r\n').sort().join(),
    );
    expect(expected[at], `${line}`).not.toMatch(/^-/);
    expect(right === left, `${line}: ${right!.slice(0, 500)}`).toBe(true);
  }
}

/** Waits until the replies match. */
export async function until(server: TestServer, line: Line, pattern: RegExp): Promise<void> {
  const reply = async (): Promise<string> => `${await server.send(line).catch(() => '')}`;
  await expect.poll(reply, { timeout: 60_000, interval: 100 }).toMatch(pattern);
}

/** Returns how much longer a key lives in the target. */
export async function prolongedMs(
  source: TestServer,
  target: TestServer,
  key: string,
): Promise<number> {
  const replies = await Promise.all([source, target].map((server) => server.send(['PTTL', key])));
  const [ours, theirs] = replies.map(([reply]) => Number(reply!.slice(1)));
  expect(ours).toBeGreaterThan(0);
  return theirs! - ours!;
}

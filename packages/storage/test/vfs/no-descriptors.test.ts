import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';

const PROGRAM = `
  import { closeSync, openSync } from 'node:fs';
  import { setTimeout as sleep } from 'node:timers/promises';
  const [module, directory] = process.argv.slice(1);
  const { NodeVfs } = await import(module);
  const vfs = new NodeVfs();
  const lock = await vfs.lock(directory);
  const taken = [];
  const flush = () => {
    try { for (;;) taken.push(openSync('/dev/null')); } catch {}
    return vfs.syncDirectory(directory).then(() => 'flushed', (error) => error.cause.code);
  };
  const atOnce = (outcome) => Promise.race([outcome, sleep(5_000, 'waits')]);

  const first = flush();
  await sleep(100);
  closeSync(taken.pop());
  const outcomes = [await first];

  const second = flush();
  outcomes.push(await atOnce(lock.release().then(() => second)));
  outcomes.push(await atOnce(flush()));
  for (const descriptor of taken) closeSync(descriptor);
  console.log(outcomes.join());
  process.exit();`;

it.runIf(process.platform === 'linux')(
  'the flush of a directory waits for a file descriptor only while it is locked (needs Linux)',
  async () => {
    const folder = temporaryFolder(onTestFinished);
    const module = new URL('../../dist/internal.js', import.meta.url).href;
    const node = [process.execPath, '--input-type=module', '-e', PROGRAM, module];
    const words = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...node, folder];
    const { stdout } = await promisify(execFile)('sh', words);
    expect(stdout).toBe('flushed,EMFILE,EMFILE\n');
  },
);

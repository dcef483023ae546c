import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';

const PROGRAM = join(import.meta.dirname, '../../bin/dle-server.js');
const SIGNALS = new URL('../../dist/cli/stop-signals.js', import.meta.url);

/** Makes a process report on standard error when it begins to handle SIGTERM. */
const SAYS_WHEN = `data:text/javascript,process.on('newListener', (name) => {
  if (name === 'SIGTERM') process.stderr.write('handled');
});`;

function handlesSigterm({ stderr }: ChildProcess): Promise<void> {
  return new Promise((resolve) => stderr!.once('data', () => resolve()));
}

function exitOf(child: ChildProcess): Promise<number | NodeJS.Signals | null> {
  return new Promise((resolve) => child.once('exit', (code, signal) => resolve(code ?? signal)));
}

it('handles SIGTERM while it is loading, and exits with 0', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-signal-'));
  const node = spawn(process.execPath, [
    ...['--import', SAYS_WHEN, PROGRAM],
    ...['--port', '0', '--data-dir', dataDir],
  ]);
  const log = text(node.stdout);
  const exit = exitOf(node);
  await handlesSigterm(node);
  node.kill('SIGTERM');
  expect(await exit).toBe(0);
  expect(await log).not.toContain('listening');
  rmSync(dataDir, { recursive: true });
});

it('ends at once on a second signal while it is stopping', async () => {
  const program = `
    import { StopSignals } from '${SIGNALS}';
    new StopSignals().onStop(() => console.log('stopping'));
    setInterval(() => {}, 1_000);`;
  const child = spawn(process.execPath, [
    '--import',
    SAYS_WHEN,
    '--input-type=module',
    '--eval',
    program,
  ]);
  const exit = exitOf(child);
  await handlesSigterm(child);
  child.kill('SIGTERM');
  await new Promise((resolve) => child.stdout.once('data', resolve));
  const again = setInterval(() => child.kill('SIGINT'), 20);
  expect(await exit).toBe(128 + constants.signals.SIGINT);
  clearInterval(again);
});

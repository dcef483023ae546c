import { complain } from './failure.js';

/** Runs a program. `run` receives the words of the command line and returns the exit code. */
export async function runProgram(
  name: string,
  run: (words: readonly string[]) => Promise<number>,
): Promise<void> {
  // The reader may stop early, as in `dump | head`. This is not a failure.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') complain(name, `DLE_IO: ${error.message}`);
    process.exit(error.code === 'EPIPE' ? 0 : 1);
  });
  // The command continues even if its messages cannot be written because of a full disk or a closed
  // pipe.
  process.stderr.on('error', () => {});
  process.exitCode = await run(process.argv.slice(2));
  // An open terminal or pipe would keep the process running after the command has stopped reading.
  process.stdin.destroy();
}

import { execFile } from 'node:child_process';

/** Returns the disk space of a folder in megabytes. */
export function diskMbOf(folder: string): Promise<number> {
  // `du` fails if a file vanishes meanwhile, and still prints the sum.
  return new Promise((resolve) =>
    execFile('du', ['-sk', folder], (_, out) => resolve((Number.parseInt(out, 10) * 1_024) / 1e6)),
  );
}

/**
 * A mutant is a deliberate mistake in the sources, stored as a patch. Its first line describes it.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Mutant {
  /** the file name without `.patch` */
  name: string;
  file: string;
  /** a description of the mistake, as a sentence */
  mistake: string;
  /** the simulation must find the mistake within the seeds 1 to this number */
  seeds: number;
  /** the flags of the simulation that choose the runs for this mutant */
  flags: string[];
}

const FLAGS = /^# Simulate with (?<flags>--.+)\.$/m;
const HEADING = /^# (?<mistake>.+\.) Caught within (?<seeds>\d+) seeds\.$/;

/** Returns all patches in `folder`, sorted by name. */
export function readMutants(folder: string): Mutant[] {
  return readdirSync(folder)
    .filter((file) => file.endsWith('.patch'))
    .sort()
    .map((file) => readMutant(join(folder, file), file.slice(0, -'.patch'.length)));
}

function readMutant(file: string, name: string): Mutant {
  const text = readFileSync(file, 'utf8');
  const [first = ''] = text.split('\n', 1);
  const { mistake, seeds } = HEADING.exec(first)?.groups ?? {};
  if (mistake === undefined) {
    throw new Error(`${name}: it must begin with "# What is wrong. Caught within N seeds."`);
  }
  const flags = FLAGS.exec(text)?.groups?.flags?.split(' ') ?? [];
  return { name, file, mistake, seeds: Number(seeds), flags };
}

import { writeFileSync } from 'node:fs';
import { measureAll, type Part } from './all.js';
import { runBench } from './benches.js';
import { type Command, parseCommandLine, UsageError } from './command-line.js';
import { measureCompare } from './compare/measure-compare.js';
import { measureCounts } from './counts/measure-counts.js';
import { withDataDirectory } from './data-directory.js';
import { measureGrown } from './grown/measure-grown.js';
import { Interrupted, interruptible } from './interruption.js';
import { renderPage } from './page/page.js';
import { fieldsOf, type Report, renderReport } from './report.js';
import { measureSoak } from './soak/measure-soak.js';
import { messageOf } from './steps.js';

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;
/** The exit code of a shell for a command that was ended by Ctrl-C. */
const EXIT_INTERRUPTED = 130;

/** Runs the benchmark of the command line and prints its report. Returns the exit code. */
export async function run(words: readonly string[]): Promise<number> {
  try {
    const command = await parseCommandLine(words);
    if (command === undefined) return 0;
    const parts = await interruptible((signal) =>
      withDataDirectory(command.dataDirectory, (directory) => measure(command, signal, directory)),
    );
    const failures = parts.flatMap(({ bench, report, error }) =>
      [...(report?.failures ?? []), ...(error ? [error] : [])].map((one) => `${bench}: ${one}`),
    );
    for (const failure of failures) process.stderr.write(`bench: ${failure}\n`);
    return failures.length > 0 ? EXIT_FAILED : 0;
  } catch (thrown) {
    progress('');
    process.stderr.write(`bench: ${messageOf(thrown)}\n`);
    if (thrown instanceof Interrupted) return EXIT_INTERRUPTED;
    if (!(thrown instanceof UsageError)) return EXIT_FAILED;
    process.stderr.write("'bench --help' lists the options\n");
    return EXIT_USAGE;
  }
}

/** Writes the results as soon as a benchmark is done, has failed or is interrupted. */
async function measure(command: Command, signal: AbortSignal, directory: string): Promise<Part[]> {
  const parts: Part[] = [];
  const add = (part: Part): void => {
    progress('');
    if (part.report !== undefined) {
      process.stdout.write(`${parts.length > 0 ? '\n\n' : ''}${renderReport(part.report)}`);
    }
    parts.push(part);
    writeFiles(command, parts);
  };
  if (command.bench === 'all') {
    // This run is long, so a log also gets its progress.
    const show = process.stderr.isTTY ? progress : (what: string) => console.error(what);
    for await (const part of measureAll({ signal, progress: show }, command, directory)) add(part);
  } else {
    const { bench } = command;
    let report: Report | undefined;
    const keep = (soFar: Report): void => {
      report = soFar;
    };
    try {
      const components = { signal, progress, keep };
      const options = { ...command, directory };
      if (options.bench === 'compare') report = await measureCompare(components, options);
      else if (options.bench === 'counts') report = await measureCounts(components, options);
      else if (options.bench === 'soak') report = await measureSoak(components, options);
      else if (options.bench === 'grown') report = await measureGrown(components, options);
      else report = await runBench(options.bench, components, options);
    } catch (thrown) {
      if (report !== undefined) add({ bench, report, error: messageOf(thrown) });
      throw thrown;
    }
    add({ bench, report });
  }
  return parts;
}

function writeFiles({ bench, jsonFile, htmlFile }: Command, parts: readonly Part[]): void {
  if (jsonFile !== undefined) {
    const all = parts.map(({ report, ...part }) => ({ ...part, ...(report && fieldsOf(report)) }));
    const json = JSON.stringify(bench === 'all' ? { parts: all } : all[0], undefined, 2);
    writeFileSync(jsonFile, `${json}\n`);
  }
  if (htmlFile !== undefined) writeFileSync(htmlFile, renderPage(parts));
}

/** Shows the current step on a terminal, in one line. Prints nothing to a file or pipe. */
function progress(what: string): void {
  const { isTTY, columns } = process.stderr;
  if (isTTY) process.stderr.write(`\r\u001b[K${columns > 0 ? what.slice(0, columns - 1) : what}`);
}

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseFlags, wholeNumber } from '@dle/cli-kit/internal';
import { catchUp } from './catch-up.js';
import { damageRun } from './damage-run.js';
import { failovers } from './failover.js';
import { type FaultRunReport, faultRun } from './fault-run.js';

const USAGE = `usage: faults [--minutes N] [--seed S] [--seconds T]
       faults --failover N
       faults --wounds N [--seed S]
       faults --catch-up N

Runs clusters of three processes under faults for N minutes (default 10). Each run uses the next
seed, starting with S (default: random), and injects faults for T seconds (default 20). Stops at
the first run with a problem, prints its seed and the evidence, keeps its data, and exits with 1.

--failover N: kills the leader N times, and prints the time until the next acknowledged write.

--wounds N: damages the files of one of three nodes N times. After each time, all nodes must become
equal again without losing data.

--catch-up N: stops a member for N records, and measures how it catches up while clients write.`;

/** A longer recovery after the last fault is reported. It may be a bug or a busy machine. */
const SLOW_RECOVERY_MS = 3_000;

/** Highest factor by which a member that catches up may slow down the p99 of writes. */
const MOST_TIMES_SLOWER = 3;

/** Runs the command `faults`, see USAGE. Returns the exit code. */
async function main(args: readonly string[]): Promise<number> {
  // Exit handlers stop the server processes.
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => process.exit(130));
  const { minutes, seed, seconds, failover, wounds, help, ...others } = parse(args);
  const records = others['catch-up'];
  if (help) console.log(USAGE);
  else if (failover !== undefined) await measureFailover(wholeNumber('--failover', failover));
  else if (records !== undefined) {
    const report = await catchUp(wholeNumber('--catch-up', records));
    console.log(report);
    const { alone, meanwhile } = report.writes;
    return meanwhile.p99Ms <= MOST_TIMES_SLOWER * alone.p99Ms ? 0 : 1;
  } else if (wounds !== undefined)
    return await runDamage(wholeNumber('--wounds', wounds), wholeNumber('--seed', seed));
  else {
    const durationMs = wholeNumber('--seconds', seconds) * 1_000;
    const forMinutes = wholeNumber('--minutes', minutes);
    return await runSeeds(forMinutes, wholeNumber('--seed', seed), durationMs);
  }
  return 0;
}

function parse(args: readonly string[]) {
  const firstSeed = `${Math.floor(Math.random() * 1_000_000)}`;
  const { values } = parseFlags({
    args: args.filter((arg) => arg !== '--'),
    options: {
      minutes: { type: 'string', default: '10' },
      seed: { type: 'string', default: firstSeed },
      seconds: { type: 'string', default: '20' },
      failover: { type: 'string' },
      wounds: { type: 'string' },
      'catch-up': { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  return values;
}

async function runSeeds(minutes: number, firstSeed: number, durationMs: number): Promise<number> {
  const end = performance.now() + minutes * 60_000;
  for (let seed = firstSeed; performance.now() < end; seed++) {
    const dataDir = mkdtempSync(join(tmpdir(), `dle-faults-${seed}-`));
    process.stdout.write(`seed ${seed}: `);
    const report = await faultRun({ seed, durationMs, dataDir });
    console.log(describe(report));
    if (report.problems.length > 0) {
      console.log([...report.hits, ...report.problems, `data and logs: ${dataDir}`].join('\n'));
      return 1;
    }
    if (report.recoveryMs > SLOW_RECOVERY_MS) console.log(`slow; data and logs: ${dataDir}`);
    else rmSync(dataDir, { recursive: true });
  }
  return 0;
}

async function runDamage(count: number, seed: number): Promise<number> {
  const dataDir = mkdtempSync(join(tmpdir(), `dle-damage-${seed}-`));
  console.log(`seed ${seed}`);
  const report = await damageRun({ seed, count, dataDir, log: (line) => console.log(line) });
  const { problems, repairs, ended } = report;
  console.log(`${report.cases.length} files damaged, ${repairs} repairs; ${ended} processes ended`);
  if (problems.length > 0) {
    console.log([report.cases.at(-1), ...problems, `data and logs: ${dataDir}`].join('\n'));
    return 1;
  }
  rmSync(dataDir, { recursive: true });
  return 0;
}

function describe({ problems, hits, outcomes, recoveryMs }: FaultRunReport): string {
  const { ok, refused, unknown, failed } = outcomes;
  const verdict = problems.length === 0 ? 'linearizable, nothing lost' : 'PROBLEMS';
  const counts = `${refused} refused, ${unknown} unknown, ${failed} failed`;
  const operations = `${ok} operations ok, ${counts}`;
  const recovery = `served again after ${recoveryMs.toFixed(0)} ms`;
  return `${verdict}; ${hits.length} faults, ${operations}; ${recovery}`;
}

async function measureFailover(samples: number): Promise<void> {
  const cluster: number[] = [];
  const client: number[] = [];
  for await (const { clusterMs, clientMs } of failovers(samples)) {
    cluster.push(clusterMs);
    client.push(clientMs);
    console.log(`${clusterMs.toFixed(0)} ms at a follower, ${clientMs.toFixed(0)} ms by a client`);
  }
  for (const [name, times] of Object.entries({ 'at a follower': cluster, 'by a client': client })) {
    const sorted = times.sort((a, b) => a - b);
    const median = sorted[Math.floor(sorted.length / 2)]!;
    console.log(`${name}: median ${median.toFixed(0)} ms, worst ${sorted.at(-1)!.toFixed(0)} ms`);
  }
}

process.exitCode = await main(process.argv.slice(2));

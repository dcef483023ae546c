import { setTimeout as sleep } from 'node:timers/promises';
import { complain, switchOption } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import type { NodeStatus, TransferStatus } from '@dle/protocol';
import type { CommandModule } from 'yargs';
import { describeHealth } from '../../survey/health.js';
import { type Finding, type Survey, surveyCluster, whyNoLeader } from '../../survey/survey.js';
import {
  type ClusterArguments,
  clientOf,
  failWithoutLeader,
  surveyFor,
} from '../cluster-options.js';
import { interruptible } from '../interruption.js';
import { statusTable } from '../table.js';

interface StatusArguments extends ClusterArguments {
  readonly json: boolean;
  readonly watch: boolean;
}

/** Short enough to update the output each second while a node is down. */
const WATCH_TIMEOUT_MS = 900;

/** Interval between two updates, in milliseconds. */
const REFRESH_MS = 1_000;

/** Moves the cursor to the top left corner. */
const HOME = '\u001b[H';
const CLEAR_REST_OF_LINE = '\u001b[K';
const CLEAR_BELOW = '\u001b[J';

export const statusCommand: CommandModule<ClusterArguments, StatusArguments> = {
  command: 'status',
  describe: 'Show the nodes of the cluster; fails if it has no leader',
  builder: (yargs) =>
    yargs
      .describe('timeout', 'How long to wait for each node [default: 2s]')
      .option('watch', switchOption('Refresh the output each second until Ctrl-C'))
      .option('json', switchOption('Print all that the nodes report, as JSON'))
      .example([
        ['$0 status --watch', ''],
        ['$0 status --endpoints 127.0.0.1:9001', 'one node names the others'],
      ]),
  handler: (options) => (options.watch ? watchStatus(options) : showStatus(options)),
};

async function showStatus(options: StatusArguments): Promise<void> {
  const survey = await surveyFor(options);
  process.stdout.write(formatStatus(survey, options));
  if (!options.json) for (const line of unreachable(survey)) complain('dle', line);
  if (survey.leader === undefined) failWithoutLeader(survey);
}

async function watchStatus(options: StatusArguments): Promise<void> {
  const { endpoints, timeout = WATCH_TIMEOUT_MS } = options;
  await using client = await clientOf({ ...options, timeout: undefined });
  await watch(async () => {
    const survey = await surveyCluster(client, endpoints, timeout);
    if (options.json) return formatStatus(survey, options);
    const notes = unreachable(survey);
    if (survey.leader === undefined) notes.push(whyNoLeader(survey));
    return `${formatStatus(survey, options)}${notes.map((note) => `${note}\n`).join('')}\n`;
  });
}

/**
 * Prints the result of `look` each second until Ctrl-C. On a terminal, it replaces the previous
 * one.
 */
function watch(look: () => Promise<string>): Promise<void> {
  return interruptible(async ({ stop }) => {
    const stopped = new Promise<undefined>((resolve) => {
      stop.addEventListener('abort', () => resolve(undefined));
    });
    for (let isFirst = true; !stop.aborted; isFirst = false) {
      const next = sleep(REFRESH_MS, undefined, { signal: stop }).catch(() => {});
      const text = await Promise.race([look(), stopped]);
      if (text === undefined) return;
      process.stdout.write(process.stdout.isTTY ? inPlace(text, isFirst) : text);
      await next;
    }
  });
}

function inPlace(text: string, isFirst: boolean): string {
  const lines = text.replaceAll('\n', `${CLEAR_REST_OF_LINE}\n`);
  return `${HOME}${isFirst ? CLEAR_BELOW : ''}${lines}${CLEAR_BELOW}`;
}

function formatStatus(survey: Survey, { json }: StatusArguments): string {
  if (json) return `${JSON.stringify(report(survey), undefined, 2)}\n`;
  const health = describeHealth(survey)
    .map((line) => `${line}\n`)
    .join('');
  return `${health}\n${statusTable(survey.findings, survey.leader)}${changesInProgress(survey)}`;
}

/** Returns a line for each change in progress: members, leadership, snapshots and repairs. */
function changesInProgress({ findings, leader }: Survey): string {
  const statuses = findings.flatMap(({ status }) => (status === undefined ? [] : [status]));
  const { members = [], transferringTo } = statuses.find(({ node }) => node === leader) ?? {};
  const idsOf = (...kinds: readonly unknown[]) =>
    members.flatMap(({ id, kind }) => (kinds.includes(kind) ? [id] : [])).join(' ');
  const isJoint = idsOf('joining', 'leaving') !== '';
  const lines = [
    isJoint &&
      `the voters are changing from ${idsOf('voter', 'leaving')} to ${idsOf('voter', 'joining')}`,
    transferringTo !== undefined && `leadership is being transferred to node ${transferringTo}`,
    ...statuses.flatMap(snapshotsInProgress),
    ...statuses.flatMap(repairs),
  ];
  return lines.flatMap((line) => (line === false ? [] : [`${line}\n`])).join('');
}

/** Only the sending node reports a snapshot, so that it is not listed twice. */
function snapshotsInProgress({ node, snapshots }: NodeStatus): string[] {
  return snapshots.sending.map(({ peer, index, doneBytes, totalBytes, ...speed }) => {
    const part = Math.min(100, Math.floor((100 * doneBytes) / Math.max(1, totalBytes)));
    return `node ${node} sends node ${peer} a snapshot of index ${index}: ${part} %${speedOf(speed)}`;
  });
}

function speedOf({ bytesPerSecond, remainingMs }: Partial<TransferStatus>): string {
  if (bytesPerSecond === undefined || remainingMs === undefined) return '';
  const seconds = Math.ceil(remainingMs / 1_000);
  const left = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `, ${(bytesPerSecond / 1_000_000).toFixed(1)} MB/s, ${left} left`;
}

function repairs({ node, repair, applied, commit }: NodeStatus): string[] {
  const { damage, obstacle = 'it is about to be repaired', repairing } = repair;
  if (!repairing) {
    return damage === undefined ? [] : [`node ${node} is damaged: ${damage}; ${obstacle}`];
  }
  const why = damage === undefined ? 'it had lost the end of its log' : damage;
  return [`node ${node} repairs its data (${why}): it has applied ${applied} of ${commit} entries`];
}

/** Returns a line for each reason why nodes did not answer, with the addresses. */
function unreachable({ findings }: Survey): string[] {
  const addresses = new Map<string, string[]>();
  for (const { address, error } of findings) {
    if (error === undefined) continue;
    // After a timeout, the cause says more than the timeout itself.
    const isLate = error.code === 'DLE_TIMEOUT' && error.cause !== undefined;
    const { code, message } = isLate ? DleError.from(error.cause) : error;
    const why = message.replace(`${address} cannot be reached: `, '').replace(`${address} is `, '');
    const reason = `${code}: ${why}`;
    addresses.getOrInsert(reason, []).push(address);
  }
  return [...addresses].map(([reason, those]) => {
    return `${those.join(', ')} ${those.length === 1 ? 'is' : 'are'} unreachable (${reason})`;
  });
}

function report({ findings, leader }: Survey): object {
  const nodes = findings.map(({ address, node, status, error }: Finding) => ({
    address,
    node,
    status,
    error: error && { code: error.code, message: error.message },
  }));
  return { leader, nodes };
}

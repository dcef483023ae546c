import { DleError } from '@dle/common';
import type { CommandModule } from 'yargs';
import {
  clusterVersion,
  isOlder,
  newestOf,
  OWN_RELEASE,
  type Release,
  releaseOf,
  releasesIn,
} from '../../survey/releases.js';
import { type Finding, surveyCluster } from '../../survey/survey.js';
import {
  type ClusterArguments,
  failWithoutLeader,
  SURVEY_TIMEOUT_MS,
  surveyFor,
  withClient,
} from '../cluster-options.js';
import { type JsonArguments, printResult, withJson } from '../common-options.js';
import { table } from '../table.js';

interface UpgradeArguments extends ClusterArguments, JsonArguments {
  readonly step: 'finish' | undefined;
}

export const upgradeCommand: CommandModule<ClusterArguments, UpgradeArguments> = {
  command: 'upgrade [step]',
  describe: 'Show the state of the upgrade to this release, or finish it',
  builder: (yargs) =>
    withJson(
      yargs
        .positional('step', {
          describe: 'finish: enable the features of this release, once all nodes run it',
          choices: ['finish'] as const,
        })
        .epilogue(
          'To upgrade a cluster, stop one node after the other and start it with the new ' +
            'release. Until you finish the upgrade, you can go back in the same way. Afterwards, ' +
            'nodes with the old release cannot join. Finishing it again changes nothing.',
        ),
      'the result as JSON',
    ).example([
      ['$0 upgrade', 'show what is left to do'],
      ['$0 upgrade finish', ''],
    ]),
  handler: (options) => (options.step === 'finish' ? finish(options) : show(options)),
};

async function finish(options: UpgradeArguments): Promise<void> {
  const { index, level } = await withClient(options, async (client) => {
    const { findings } = await surveyCluster(client, options.endpoints, SURVEY_TIMEOUT_MS);
    const { level } = newestRelease(findings);
    // Check here, because a leader of an earlier release would report success as soon as its own,
    // lower cluster version is reached.
    refuseBelow(level, findings);
    return { ...(await client.finishUpgrade()), level };
  });
  const sentence = `the upgrade is finished, as of index ${index}: the cluster version is ${level}`;
  printResult(options.json, { index, level }, sentence);
}

/**
 * @throws DleError `DLE_CHANGE_REFUSED` if a node of an earlier release does not support this
 *   cluster version
 */
function refuseBelow(level: number, findings: readonly Finding[]): void {
  const old = findings.filter(({ status }) => status && releaseOf(status).level < level);
  if (old.length === 0 || clusterVersion(findings) >= level) return;
  const names = old.map(({ node, address }) => `node ${node} at ${address}`).join(', ');
  const message = `the upgrade cannot be finished yet: start these nodes with the new release: ${names}`;
  throw new DleError('DLE_CHANGE_REFUSED', message);
}

async function show(options: UpgradeArguments) {
  const survey = await surveyFor(options);
  const { findings, leader } = survey;
  if (leader === undefined) return failWithoutLeader(survey);
  const level = clusterVersion(findings);
  const newest = newestRelease(findings);
  const nodes = findings.map((finding) => viewOf(finding, newest));
  if (options.json) {
    process.stdout.write(`${JSON.stringify({ level, newestLevel: newest.level, nodes })}\n`);
    return;
  }
  const rows = nodes.map(({ node = '-', address, program, version = '-' }) => {
    return [`${node}`, address, program, version];
  });
  process.stdout.write(table(['id', 'address', 'release', 'version'], rows));
  const next = nextStep(nodes, level >= newest.level);
  process.stdout.write(`the cluster version is ${level}: ${next}\n`);
}

/**
 * Returns the release to which the cluster is upgraded: that of this command, or a newer one of a
 * node.
 */
function newestRelease(findings: readonly Finding[]): Release {
  return newestOf([OWN_RELEASE, ...releasesIn(findings)]);
}

interface NodeView extends Pick<Finding, 'node' | 'address'>, Partial<Release> {
  readonly program: 'old' | 'new' | 'unreachable';
}

function viewOf({ node, address, status }: Finding, newest: Release): NodeView {
  if (status === undefined) return { node, address, program: 'unreachable' };
  const own = releaseOf(status);
  return { node, address, ...own, program: isOlder(own, newest) ? 'old' : 'new' };
}

function nextStep(nodes: readonly NodeView[], hasNewestVersion: boolean): string {
  const namesOf = (...programs: readonly NodeView['program'][]): string =>
    nodes
      .filter(({ program }) => programs.includes(program))
      .map(({ node, address }) => node ?? address)
      .join(', ');
  if (hasNewestVersion) {
    const old = namesOf('old');
    return old === ''
      ? 'its upgrade is finished'
      : `start these nodes with the new release: ${old}`;
  }
  const waiting = namesOf('old', 'unreachable');
  if (waiting === '') return 'run "dle upgrade finish" to use all that the new release can do';
  return `start these nodes with the new release, then run "dle upgrade finish": ${waiting}`;
}

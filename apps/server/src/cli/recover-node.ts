import { silentLogger, systemClock } from '@dle/common';
import { formatAddress } from '@dle/net';
import { Credentials } from '../base/security/credentials.js';
import { inspectSurvivor, recover } from '../cluster/backup/recover.js';
import { resolveOptions } from '../node/options.js';
import type { Configuration } from './configuration.js';
import { optionsIn } from './configuration.js';

/** Shows the data of the node. With `isConfirmed`, creates a new cluster from it. */
export async function recoverNode(
  configuration: Configuration,
  isConfirmed: boolean,
): Promise<void> {
  const options = resolveOptions(optionsIn(configuration));
  const { id, dataDir, host, port, advertise } = options;
  if (!isConfirmed) {
    const survivor = await inspectSurvivor(dataDir, id);
    const { cluster, freshness, lastTerm, lastIndex, commit, members } = survivor;
    const ids = members.map((member) => member.id).join(', ');
    process.stdout.write(
      `node ${id} of cluster ${cluster}, whose members are ${ids}:\n` +
        `  freshness ${freshness}\n` +
        `  its log ends with term ${lastTerm}, last entry ${lastIndex}, known to be committed up to ${commit}\n` +
        'If the surviving nodes are a majority, start them, and nothing is lost. If not, run this ' +
        'command for each of them, and add --confirm at the one with the highest freshness. ' +
        'Writes that only lost nodes had are lost, ' +
        'and entries that were never committed may take effect.\n',
    );
    return;
  }
  const components = { clock: systemClock, logger: silentLogger };
  const credentials = await Credentials.load(components, options, () => {});
  const address = advertise ?? formatAddress({ host, port });
  try {
    const parts = { ...components, sockets: credentials.sockets };
    const made = await recover(parts, dataDir, { id, address });
    process.stdout.write(
      `node ${id} is the only member of the new cluster ${made.cluster}, with ${made.records} ` +
        'records. Start the node, then start empty nodes with --join and add them. The old data is ' +
        `in ${made.keptIn}\n`,
    );
  } finally {
    credentials.close();
  }
}

import { chownSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { silentLogger, systemClock } from '@dle/common';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { recover } from '../../src/cluster/backup/recover.js';
import { restoreBackup } from '../../src/cluster/backup/restore.js';
import { writeBackup } from '../../src/cluster/backup/write-backup.js';
import { createNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';

/** Stands for the user of the service. */
const SERVICE = 61_184;

/** Returns the paths below `directory` that the service cannot use. */
function notOfService(directory: string): string[] {
  return readdirSync(directory, { recursive: true })
    .map((name) => join(directory, `${name}`))
    .filter((path) => lstatSync(path).uid !== SERVICE);
}

it.runIf(process.getuid?.() === 0)(
  'what root writes belongs to the user of the service (needs root)',
  async () => {
    const dataDir = temporaryFolder(onTestFinished);
    chownSync(dataDir, SERVICE, SERVICE);
    const [port] = await freePorts(1);
    const node = await createNode({ port: port!, dataDir });
    const client = new Client(node.address);
    await client.put('key', 'value');
    const file = join(dataDir, 'all.backup');
    await writeBackup(client, file);
    await client.close();
    await node.close();
    expect(notOfService(dataDir)).toEqual([]);

    const address = `127.0.0.1:${port}`;
    await restoreBackup(file, join(dataDir, 'node-2'), { id: 2, address, keepsTokens: true });
    expect(notOfService(dataDir)).toEqual([]);

    // The service may own only the directory of its node.
    chownSync(dataDir, 0, 0);
    const components = { clock: systemClock, logger: silentLogger };
    await recover(components, dataDir, { id: 2, address });
    expect(notOfService(dataDir)).toEqual([]);
  },
);

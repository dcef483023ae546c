// @module-tag release

import { join } from 'node:path';
import { buildCommit } from '@dle/harness';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';

it('the last commit is built like a release, so that later ones can be compared with it', async () => {
  const folder = await buildCommit('HEAD');
  const cluster = await ProcessCluster.create({ nodes: 1 });
  onTestFinished(() => cluster.destroy());
  cluster.server(1).start(join(folder, 'apps/server/bin/dle-server.js'));
  expect(await cluster.leader()).toBe(1);
});

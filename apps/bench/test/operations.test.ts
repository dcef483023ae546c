// @module-tag long

import { temporaryFolder } from '@dle/common/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { expect, it, onTestFinished } from 'vitest';
import { OperationsBench } from '../src/operations.js';
import { securedOptions } from '../src/secured-cluster.js';

it('bench operations counts the elections of a cluster that requires a token', async () => {
  const dataDir = temporaryFolder(onTestFinished);
  const { flags, credentials } = securedOptions(dataDir);
  const cluster = await ProcessCluster.create({ dataDir, http: true, flags, credentials });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader();
  const components = { signal: new AbortController().signal, progress() {}, keep() {} };

  const [elections, seconds] = await new OperationsBench(components, 100).herd(
    cluster,
    credentials,
  );
  expect(elections!.measured).toBeGreaterThanOrEqual(0);
  expect(seconds!.measured).toBeGreaterThan(0);
});

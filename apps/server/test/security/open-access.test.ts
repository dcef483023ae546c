import { getRequest } from '@dle/protocol';
import { RaftLog } from '@dle/raft';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { refuseOpenAccess } from '../../src/base/security/open-access.js';
import { type NodeOptions, resolveOptions } from '../../src/node/options.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const adminToken = 'the-token-of-an-administrator';
const check = (options: NodeOptions) => () => refuseOpenAccess(resolveOptions(options));

it.each<NodeOptions>([{ host: '0.0.0.0' }, { host: '::' }, { host: 'db' }, { http: '[::]:9101' }])(
  'a node with %j needs both TLS and a token, or insecure',
  (place) => {
    expect(check(place)).toThrow(/^every client that reaches .* tls to required.* and a token/);
    expect(check({ ...place, adminToken })).toThrow('set tls to required');
    expect(check({ ...place, adminToken, tls: 'optional' })).toThrow('set tls to required');
    expect(check({ ...place, tls: 'required' })).toThrow('set a token');
    expect(check({ ...place, tls: 'required', tlsClientCa: 'ca' })).toThrow('set a token');
    expect(check({ ...place, tls: 'required', adminToken })).not.toThrow();
    expect(check({ ...place, tls: 'required', adminTokenFile: 'file' })).not.toThrow();
    expect(check({ ...place, insecure: true })).not.toThrow();
  },
);

it.each(['127.0.0.2', '::1', 'localhost'])('a node on %s needs neither', (host) => {
  expect(check({ host, http: 9101 })).not.toThrow();
});

it('a node that has data does not start open to other machines', async () => {
  const cluster = new VirtualCluster(1);
  onTestFinished(() => cluster.close());
  await cluster.startNode(1);
  await cluster.client.put('card', 'private');
  await cluster.stopNode(1);
  await expect(cluster.startNode(1, { insecure: false })).rejects.toMatchObject({
    code: 'DLE_INVALID_ARGUMENT',
    message: expect.stringContaining('could read and change all data'),
  });
});

it('a restarting node serves nobody before it has read that clients need a token', async () => {
  const cluster = new VirtualCluster(1);
  onTestFinished(() => cluster.close());
  await cluster.startNode(1);
  await cluster.client.put('card', 'private');
  await cluster.client.access.createToken();
  await cluster.stopNode(1);
  // The node reads its membership before the tokens.
  const { latestConfiguration } = RaftLog.prototype;
  const slow = vi.spyOn(RaftLog.prototype, 'latestConfiguration');
  onTestFinished(() => slow.mockRestore());
  slow.mockImplementation(function (this: RaftLog) {
    return world.sleep(1_500).then(() => latestConfiguration.call(this));
  });
  await cluster.startNode(1);
  const rpc = await cluster.connect(1);
  const { control, raw } = getRequest(Buffer.from('card'), 'stale');
  await expect(rpc.request(control, raw)).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE' });
  await cluster.leader();
  await expect(rpc.request(control, raw)).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
});

it('a joining node serves nobody the data from before the first token', async () => {
  const cluster = await VirtualCluster.start(1);
  onTestFinished(() => cluster.close());
  await cluster.client.put('card', 'private');
  // The new node needs a while for this part of the log.
  for (let at = 0; at < 12; at++) await cluster.client.put(`old/${at}`, Buffer.alloc(2 ** 20));
  const admin = cluster.newClient({ token: (await cluster.client.access.createToken()).token });
  const id = await cluster.startJoiningNode();
  const rpc = await cluster.connect(id);
  const added = admin.addMember(id, endpointOf(id));
  const { control, raw } = getRequest(Buffer.from('card'), 'stale');
  for (let outcome = ''; outcome !== 'DLE_UNAUTHENTICATED'; await world.sleep(1)) {
    outcome = await rpc.request(control, raw).then(
      (answer) => Buffer.from(answer.raw).toString(),
      ({ code }) => code,
    );
    expect(outcome).not.toContain('private');
  }
  await added;
});

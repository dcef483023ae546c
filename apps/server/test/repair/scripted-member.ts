import { silentLogger } from '@dle/common';
import { type Acceptor, type Control, parseAddress, TcpServer } from '@dle/net';
import { world } from '@dle/virtual/testing';
import { endpointOf } from '../support/virtual-cluster.js';

/** Starts a member of the cluster `c` that calls `answer` for each request. Returns its address. */
export async function startScriptedMember(answer: () => Control): Promise<string> {
  const acceptor: Acceptor = {
    hello: () => ({ protocol: 1, node: 2, instance: 'b', cluster: 'c' }),
    accepted: () => ({ request: () => ({ control: answer() }) }),
  };
  const { host, components } = world.process();
  const address = endpointOf(host);
  const parts = { ...components, logger: silentLogger, acceptor };
  await new TcpServer(parts, parseAddress(address)).listen();
  return address;
}

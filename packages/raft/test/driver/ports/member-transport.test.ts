// @module-tag long

import { MemberTransport } from '@dle/net';
import { describe, it } from 'vitest';
import { parseMessage } from '../../../src/index.js';
import { type TransportEnd, transportComplianceSuite } from '../../../src/testing/index.js';
import { freeAddresses } from '../../member/addresses.js';

describe.each([
  { who: 'both nodes know the addresses', callers: 2 },
  { who: 'only one node knows the addresses', callers: 1 },
])('MemberTransport, if $who', ({ callers }) => {
  transportComplianceSuite(it, async () => {
    const addresses = await freeAddresses(2);
    const all = addresses.map(
      (address, at) => new MemberTransport({ id: at + 1, address, cluster: 'c' }),
    );
    await Promise.all(all.map((transport) => transport.listen()));
    for (const transport of all.slice(0, callers)) transport.setPeers(addresses);
    const end = (id: number): TransportEnd => ({
      id,
      transport: all[id - 1]!,
      onMessage: (receive) =>
        all[id - 1]!.onMessage((message, raw) => receive(parseMessage(message), raw)),
    });
    const dispose = async () => void (await Promise.all(all.map((transport) => transport.close())));
    return { ends: [end(1), end(2)], dispose };
  });
});

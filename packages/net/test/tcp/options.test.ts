import { expect, test } from 'vitest';
import { connectedPair, failure, makeClient, startProxy, startServer } from '../support/world.js';

test('unknown options are refused by name', async () => {
  const wrong = { keepAlive: 1 } as object;
  const noOption = /there is no option "keepAlive"/;
  await expect(startServer(wrong)).rejects.toThrow(noOption);
  expect(() => makeClient(['127.0.0.1:1'], wrong)).toThrow(noOption);
  const { rpc, client, address } = await connectedPair();
  for (const promise of [client.connect(wrong), rpc.request({}, undefined, wrong)]) {
    const error = await failure(promise);
    expect(error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT', effect: 'none' });
    expect(error.message).toMatch(noOption);
  }
  expect(await client.connect(null as never)).toBe(rpc);
  const { proxy } = await startProxy(address);
  expect(() => proxy.both({ dela: 1 } as object)).toThrow(/there is no option "dela"/);
});

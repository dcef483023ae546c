/** Runs the example `counter.mjs` of an installed package as the only member, and adds a number. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { pathToFileURL } from 'node:url';

const probes = [createServer(), createServer()];
await Promise.all(probes.map((probe) => once(probe.listen(0, '127.0.0.1'), 'listening')));
const [http, raft] = probes.map((probe) => (probe.address() as AddressInfo).port);
await Promise.all(probes.map((probe) => once(probe.close(), 'close')));

setTimeout(() => assert.fail('the counter has not answered'), 120_000);
process.argv.push(String(http), `127.0.0.1:${raft}`);
await import(pathToFileURL('counter.mjs').href);
const response = await fetch(`http://127.0.0.1:${http}/add/5`);
assert.equal(await response.text(), '5');
process.exit();

// An RDF graph in Quadstore, which takes any Level database. Here that is a cluster, so the graph
// survives the loss of a machine. Each second, one more person meets Ada.
//
//   node quadstore.ts
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'dle/client';
import { DleLevel } from 'dle/level';
import { Quadstore } from 'quadstore';
import { DataFactory } from 'rdf-data-factory';

const endpoints = process.env.DLE_ENDPOINTS ?? '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003';
const client = await connect(endpoints).catch((error: unknown) => {
  console.error(`${error}\nStart a cluster with "npx dle up", or set DLE_ENDPOINTS.`);
  process.exit(1);
});
const stop = new AbortController();
process.on('SIGINT', () => stop.abort()).on('SIGTERM', () => stop.abort());

// Without a cluster, the backend is `new DleLevel('data/graph')`.
const backend = new DleLevel(client, { prefix: 'graph/' });
const rdf = new DataFactory();
const graph = new Quadstore({ backend, dataFactory: rdf });
await graph.open();

const knows = rdf.namedNode('http://xmlns.com/foaf/0.1/knows');
const ada = rdf.namedNode('https://example.com/ada');
try {
  while (!stop.signal.aborted) {
    const { items } = await graph.get({ predicate: knows, object: ada });
    console.log(`${items.length} people know Ada`);
    const person = rdf.namedNode(`https://example.com/person/${items.length + 1}`);
    // Quadstore writes its six indexes in one batch, which is atomic.
    await graph.put(rdf.quad(person, knows, ada));
    await sleep(1_000);
  }
} finally {
  await graph.close();
  await client.close();
}

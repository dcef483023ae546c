// Runs `PROGRAM PORT…` as workers of node:cluster. Each has a port of its own, so that a test can
// choose one, and starts when the one before it listens.
import cluster from 'node:cluster';
import { once } from 'node:events';

const [exec, ...ports] = process.argv.slice(2);
cluster.setupPrimary({ exec, args: [] });
cluster.on('exit', ({ process: { pid } }, code, signal) => {
  console.log(`process ${pid} has ended with ${code ?? signal}`);
});
for (const PORT of ports) await once(cluster.fork({ PORT }), 'listening');

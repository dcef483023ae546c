import type { Machine } from '../cluster/machine.js';
import { MIXTURES, Pipeline } from '../impatient/pipeline.js';
import { errorIn } from '../redis/connection.js';
import { Resident } from '../redis/resident.js';
import { ScriptedCluster } from './scripted-cluster.js';

const HOST = 304;

/**
 * The workload `poison`: two leaders are lost as they begin the same script, while the pipelines of
 * all nodes go on. Throws at a gap, and returns how many scripts were not sent to a third leader.
 */
export function runPoison(seed: number): Promise<number> {
  const cluster = new ScriptedCluster(seed, { nodes: 5, spares: 0 });
  const { dice, machines, plan, invariants } = cluster;
  const run = { cluster, plan: plan.redis!, dice, hosts: [HOST], problems: [], isCalm: true };
  const client = new Resident(run, 'poison');
  const lost = new Set<Machine>();
  const lose = (machine: Machine): void => {
    if (lost.size === 2 || lost.has(machine)) return;
    lost.add(machine);
    // The entry of the script must not leave the node.
    cluster.network.holdRules.add((_, { host }) => (host === machine.id ? 600_000 : 0));
    cluster.schedule(dice.between(5, 50), () => machine[dice.pick(['kill', 'crash'] as const)]());
  };
  const send = async (machine: Machine, hasScript: boolean): Promise<Pipeline> => {
    const name = `${machine.id}`;
    const pipeline = new Pipeline(client, client.connect(machine), name);
    pipeline.send(['write'], 1);
    await pipeline.connection.awaitMore(1, client.patienceMs);
    if (hasScript) pipeline.send(['script'], 1);
    for (let left = dice.between(1, 12); left > 0; left--) {
      await client.sleep(dice.pick([0, 5, 100, 500]));
      pipeline.send(dice.pick(MIXTURES.slice(0, 3)), dice.pick([1, 1, 3]));
    }
    await pipeline.connection.awaitMore(pipeline.unanswered, client.patienceMs);
    return pipeline;
  };
  return cluster.run(async () => {
    const leader = await cluster.serving();
    const followers = cluster.some(
      3,
      machines.filter((one) => one !== leader),
    );
    for (const machine of machines) machine.node!.internals.busy.onLong(() => lose(machine));
    const pipelines = await Promise.all(followers.map((one, at) => send(one, at === 0)));
    const evidence = {
      writes: invariants.ledger.writes,
      heard: new Set<string>(),
      mayBeFull: false,
    };
    for (const pipeline of pipelines) {
      const problem = pipeline.problem(evidence);
      if (problem !== undefined) throw new Error(`${problem}: ${pipeline.describe()}`);
    }
    const { replies } = pipelines[0]!.connection;
    return replies.filter((reply) => errorIn(reply)?.includes('two leaders')).length;
  });
}

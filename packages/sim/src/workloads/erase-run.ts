import { Dice } from '@dle/common/testing';
import { History } from '@dle/server/testing';
import { OF_REDIS } from '../checks/system-records.js';
import { Reader } from '../clients/reader.js';
import type { Words } from '../redis/connection.js';
import { type ThresholdPlan, withThresholds } from '../thresholds.js';
import { ScriptedCluster } from './scripted-cluster.js';

const READER_HOST = 401;
const DUMP_PAGE_BYTES = 1_000;
const ROUNDS = 3;
const HASH = `${OF_REDIS}hash`;
const LIST = `${OF_REDIS}list`;
const STRING = `${OF_REDIS}string`;

/** With these, a few hundred bytes need pages, which only the sweeper frees. */
const THRESHOLDS: ThresholdPlan = {
  server: { collectionPageBytes: 128, fewPages: 0, plainStringBytes: 30, stringPageBytes: 32 },
  redis: { freedPages: 0 },
};

/** Returns commands that leave deleted or overwritten bytes in the cluster's own records. */
function erasures(dice: Dice): Words[] {
  const items = Array.from({ length: dice.between(100, 400) }, (_, at) => `item ${at}`);
  const overwrite = (): Words => ['SETRANGE', STRING, dice.between(0, 80), 'changed'];
  return [
    ['HSET', HASH, ...items.flatMap((item) => [item, 'value'])],
    // A trim cuts off inner pages only if the list has three levels.
    ['RPUSH', LIST, ...items.map((item) => item.padEnd(40))],
    ['SET', STRING, 'base'.repeat(25)],
    overwrite(),
    overwrite(),
    ['HDEL', HASH, ...items.filter(() => dice.chance(0.1)), items[0]!],
    ['LTRIM', LIST, 0, dice.between(1, 20)],
    ...[HASH, LIST, STRING].filter(() => dice.chance(0.4)).map((key) => ['DEL', key]),
    ['LPOP', LIST],
  ];
}

/**
 * The workload `erase`: backups and dumps begin right after deletes, before the leader has tidied
 * up. Throws at a violation.
 */
export function runErase(seed: number): Promise<void> {
  return withThresholds(THRESHOLDS, () => {
    const cluster = new ScriptedCluster(seed, {
      nodes: new Dice(seed, 10).pick([1, 3]),
      spares: 0,
    });
    const { dice, machines, time } = cluster;
    return cluster.run(async () => {
      const history = new History({ now: () => time.now });
      const reader = new Reader(cluster, history, READER_HOST, DUMP_PAGE_BYTES);
      reader.stop();
      await using client = cluster.clientOf(machines);
      await client.put(`${OF_REDIS}service`, 'up', { session: await client.session() });
      await cluster.ask(machines[0]!, ['CONFIG', 'SET', 'notify-keyspace-events', 'KA']);
      for (let round = 0; round < ROUNDS; round++) {
        for (const words of erasures(dice)) await cluster.ask(dice.pick(machines), words);
        await reader.export(dice.pick(machines));
        if (reader.problems.length > 0) throw new Error(reader.problems.join('; '));
      }
    });
  });
}

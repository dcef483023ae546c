import type { Clock } from '@dle/common';
import { addressOf } from '@dle/virtual';
import { world } from '@dle/virtual/testing';
import { AbstractConnector, Redis } from 'ioredis';
import { type MockInstance, onTestFinished, vi } from 'vitest';
import { RunningSteps } from '../../src/ports/redis-calls/running-steps.js';
import {
  type SettleSteps,
  type StepsCall,
  writeAtLeader,
} from '../../src/ports/redis-steps/steps-write.js';
import type { ClusterOptions } from '../support/virtual-cluster.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

export const REDIS_PORT = 6_379;

export interface RedisCluster {
  readonly cluster: VirtualCluster;
  /** Connects to the Redis port of node `id`. The client never sends a command twice. */
  readonly connect: (id: number, password?: string) => Redis;
  /** A client of node 1, which leads at first. */
  readonly redis: Redis;
}

/** Starts nodes with Redis ports on virtual time. The test file calls `onVirtualTime()`. */
export async function startRedisCluster(
  size: number,
  options: ClusterOptions = {},
  startNode = (cluster: VirtualCluster, id: number): Promise<unknown> => cluster.startNode(id),
): Promise<RedisCluster> {
  const cluster = new VirtualCluster(size, { redisPort: REDIS_PORT, ...options });
  await Promise.all(cluster.addresses.map((_, at) => startNode(cluster, at + 1)));
  onTestFinished(() => cluster.close());
  const { adminToken } = options;
  await using admin = cluster.newClient({ token: adminToken });
  await admin.transferLeadership(1);
  await cluster.converged();
  return { cluster, connect, redis: connect(1, adminToken) };
}

/**
 * Starts nodes on which computing takes time, so that long work needs several turns of the event
 * loop: each look at the clock takes two milliseconds, and each turn one.
 */
export function startBusyRedisCluster(size: number): Promise<RedisCluster> {
  return startRedisCluster(size, {}, (cluster, id) => {
    let spentMs = 0;
    const own = (): Clock => cluster.processOf(id).components.clock;
    const clock: Clock = {
      now: () => {
        spentMs += 2;
        return own().now() + spentMs;
      },
      setTimer: (callback, delayMs) => own().setTimer(callback, delayMs),
      defer: (callback) => void own().setTimer(callback, 1),
    };
    return cluster.startNode(id, {}, { clock });
  });
}

/** Makes node `id` the leader as an election does: no operator has chosen it. */
export async function elect(cluster: VirtualCluster, id: number): Promise<void> {
  await world.until(`node ${id} as the leader`, async () => {
    const leader = await cluster.leader();
    const { raft } = cluster.node(leader).internals.consensus!;
    if (leader !== id) await new Promise((resolve) => raft.transfer(id, resolve));
    return leader === id;
  });
}

type RunSteps = (call: StepsCall, settle: SettleSteps) => void;

/** Passes each call of steps that reaches a leader to `intercept`, until the test ends. */
export function interceptSteps(
  intercept = (...[call, settle, run]: [...Parameters<RunSteps>, RunSteps]) => run(call, settle),
): MockInstance<RunningSteps['submit']> {
  const spy = vi
    .spyOn(RunningSteps.prototype, 'submit')
    .mockImplementation((call, parts, settle) => {
      intercept(call, settle, (changed, done) => writeAtLeader(changed, parts, done));
    });
  onTestFinished(() => spy.mockRestore());
  return spy;
}

export function connect(id: number, password?: string): Redis {
  const options = {
    Connector: connectorTo(id),
    // These features would use real timers.
    retryStrategy: () => null,
    enableReadyCheck: false,
  };
  return new Redis({ ...options, ...(password !== undefined && { password }) });
}

type Stream = Awaited<ReturnType<AbstractConnector['connect']>>;

/** Gives ioredis a virtual socket to node `id`, with the further members that it uses. */
function connectorTo(id: number): new () => AbstractConnector {
  return class extends AbstractConnector {
    constructor() {
      super(0);
    }

    connect(): Promise<Stream> {
      const { sockets } = world.process().components;
      const socket = sockets.connect({ host: addressOf(id), port: REDIS_PORT });
      const write = socket.write.bind(socket);
      this.stream = Object.assign(socket, {
        write: (data: string | Uint8Array) => write(Buffer.from(data)),
        setKeepAlive: () => {},
      }) as unknown as Stream;
      return Promise.resolve(this.stream);
    }

    override disconnect(): void {
      this.stream.destroy();
    }
  };
}

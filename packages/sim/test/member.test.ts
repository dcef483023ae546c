import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { inspectMember, recoverMember } from '@dle/raft/internal';
import { World } from '@dle/virtual';
import { describe, expect, it, vi } from 'vitest';
import { MemberCluster } from '../src/member/member-cluster.js';
import { DIRECTORY, type MemberHost } from '../src/member/member-host.js';
import { runMember } from '../src/member/member-run.js';

const SEED = Number(process.env.DLE_TEST_SEED ?? 1);
const NEVER = Number.POSITIVE_INFINITY;
/** A command of this size makes a snapshot due. */
const LARGE = 2_000;

type Script = (cluster: MemberCluster, ...leaderFirst: MemberHost[]) => Promise<void>;

/** Returns a test that runs `script` on a healthy cluster. */
const on = (size: number, script: Script) => () => {
  const components = { world: new World(SEED), dice: new Dice(SEED, 1) };
  const cluster = new MemberCluster(components, size, { logRetentionBytes: LARGE });
  return cluster.run(async () => {
    await cluster.healthy();
    const { leader, hosts } = cluster;
    await leader!.propose();
    await script(cluster, leader!, ...hosts.filter((host) => host !== leader));
  });
};

const seenBy = (observer: MemberHost, { address }: MemberHost) =>
  observer.status!.members.find((member) => member.address === address);
const haveSaved = (hosts: readonly MemberHost[]) =>
  hosts.every(({ status }) => status?.snapshotIndex);

/** Lets the members purge the beginning of their logs. */
async function purge(cluster: MemberCluster): Promise<void> {
  for (let count = 0; count < 4; count++) {
    await cluster.leader!.propose(LARGE);
    await cluster.world.sleep(500);
  }
}

it('RaftMember survives faults, new disks and a lost quorum', { tags: 'long' }, async () => {
  for (const [at, seed] of testSeeds(rounds(1), SEED).entries()) {
    const result = await runMember(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    expect(result.acknowledged).toBeGreaterThan(20);
    expect(result.installs).toBeGreaterThan(0);
    if (at === 0) expect(await runMember(seed)).toEqual(result);
  }
});

describe('a RaftMember that is closed', () => {
  for (const role of ['leader', 'follower']) {
    it(
      `gives the commands of a ${role} with a slow disk their results`,
      on(3, async (cluster, leader, follower) => {
        const host = role === 'leader' ? leader : follower;
        host.device.addedMs = 200;
        const calls = Array.from({ length: 50 }, () => host.propose());
        await cluster.world.sleep(50);
        const closed = host.member!.close();
        await expect(host.propose()).rejects.toMatchObject({ code: 'DLE_CLOSED' });
        await Promise.all([...calls, closed]);
        expect(host.items).toHaveLength(51);
      }),
    );
  }

  for (const size of [2, 3]) {
    it(
      `commits the commands that a follower has forwarded, as the leader of ${size} with 2 running`,
      on(size, async (cluster, leader, follower, third) => {
        third?.stop();
        follower.device.addedMs = 200;
        const calls = Array.from({ length: 50 }, () => follower.propose());
        await cluster.world.sleep(50);
        await Promise.all([...calls, leader.member!.close()]);
        expect(follower.items).toHaveLength(51);
      }),
    );
  }

  it(
    'hands over at once while followers keep proposing',
    on(3, async (cluster, leader, ...followers) => {
      let isOver = false;
      const loops = Array.from({ length: 20 }, async (_, at) => {
        while (!isOver) await followers[at % 2]!.propose();
      });
      await cluster.world.sleep(100);
      const since = cluster.world.now;
      await leader.member!.close();
      expect(cluster.world.now - since).toBeLessThan(200);
      await cluster.world.sleep(200);
      isOver = true;
      await Promise.all(loops);
    }),
  );

  it(
    'does not wait long for a command that cannot be committed',
    on(3, async (cluster, leader, ...followers) => {
      for (const { device } of followers) device.hang(60_000);
      const outcome = leader.propose().catch((error: unknown) => error);
      const since = cluster.world.now;
      await leader.member!.close();
      expect(cluster.world.now - since).toBeLessThan(2_200);
      expect(await outcome).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
    }),
  );
});

describe('the log of a RaftMember', { tags: 'long' }, () => {
  for (const role of ['leader', 'follower']) {
    it(
      `does not outrun the compaction of a ${role}`,
      on(2, async (cluster, leader, follower) => {
        const { vfs } = role === 'leader' ? leader : follower;
        const rename = vfs.rename.bind(vfs);
        // Compaction needs the hint file of each segment.
        vi.spyOn(vfs, 'rename').mockImplementation(async (from, to) => {
          if (to.endsWith('.directory')) await cluster.world.sleep(500);
          return rename(from, to);
        });
        let mostMib = 0;
        for (let count = 0; count < 64; count++) {
          await Promise.all([leader.propose(2 ** 20), cluster.world.sleep(20)]);
          mostMib = Math.max(mostMib, vfs.usedBytes / 2 ** 20);
        }
        expect(mostMib).toBeLessThan(48);
        expect(cluster.leader).toBe(leader);
      }),
    );
  }
});

describe('the status of a RaftMember', () => {
  it(
    'names a killed member at once, and a silent one soon',
    on(5, async (cluster, leader, follower, killed, silent) => {
      for (const [host, how, ms, spareVoters] of [
        [killed, 'kill', 5, 1],
        [silent, 'crash', 1_500, 0],
      ] as const) {
        host.stop(how);
        await cluster.world.sleep(ms);
        for (const observer of [leader, follower]) {
          expect(observer.status).toMatchObject({ spareVoters });
          expect(seenBy(observer, host)).toMatchObject({ isReachable: false, isCaughtUp: false });
        }
      }
    }),
  );

  it(
    'counts no member whose disk hangs',
    on(3, async (cluster, leader, follower, slow) => {
      slow.device.hang(4_000);
      await leader.propose();
      await cluster.world.sleep(1_600);
      expect(seenBy(follower, slow)).toMatchObject({ isReachable: true, isCaughtUp: false });
      expect(cluster.hosts.map(({ status }) => status!.spareVoters)).toEqual([0, 0, 0]);
      await cluster.healthy();
    }),
  );

  it(
    'promises nothing on a member that is cut off',
    on(3, async (cluster, leader, follower) => {
      for (const host of [follower, leader]) {
        await cluster.healthy();
        cluster.isolate(host);
        await cluster.world.sleep(1_200);
        expect(host.status!.spareVoters).toBe(0);
        cluster.world.network.links.heal();
      }
    }),
  );

  it(
    'has no spare voter anywhere until a wiped member has the data',
    on(3, async (cluster) => {
      await purge(cluster);
      for (const host of cluster.hosts) {
        host.habits.restoreMs = 2_000;
        host.wipe();
        await host.start();
        await cluster.world.until('a spare', () =>
          cluster.hosts.some((one) => one.status!.spareVoters),
        );
        expect(host.items).toHaveLength(5);
      }
      await cluster.healthy();
    }),
  );

  it(
    'keeps a new member that loses its disk before it votes',
    on(3, async (cluster, leader, added) => {
      await leader.member!.removeMember(added.address);
      await purge(cluster);
      added.wipe();
      added.habits.restoreMs = NEVER;
      await added.start();
      await leader.member!.addMember(added.address);
      added.wipe();
      added.habits.restoreMs = 0;
      await added.start();
      await cluster.healthy();
    }),
  );
});

describe('the snapshots of a RaftMember', { tags: 'long' }, () => {
  it(
    'take turns, also across an election',
    on(3, async (cluster, leader, ...followers) => {
      for (const { habits } of followers) habits.snapshotMs = 12_000;
      await leader.propose(LARGE);
      await cluster.until('a pause', () => followers.some((host) => host.isPaused));
      leader.stop();
      await followers.find((host) => !host.isPaused)!.propose();
      await cluster.until('the snapshots', () => haveSaved(followers));
      expect(cluster.mostPaused).toBe(1);
    }),
  );

  it(
    'take turns if they block the event loop',
    on(3, async (cluster, leader) => {
      for (const { habits } of cluster.hosts) habits.blockMs = 5_000;
      await leader.propose(LARGE);
      await cluster.until('the snapshots', () => haveSaved(cluster.hosts));
      expect(cluster.mostPaused).toBe(1);
    }),
  );

  it(
    'go on if a member dies in its turn',
    on(3, async (cluster, leader, dying, other) => {
      dying.habits.snapshotMs = NEVER;
      await leader.propose(LARGE);
      await cluster.until('a pause', () => dying.isPaused);
      dying.stop('crash');
      await leader.propose(LARGE);
      const { appliedIndex } = leader.status!;
      await cluster.until('a snapshot', () => other.status!.snapshotIndex === appliedIndex, 25_000);
    }),
  );

  for (const role of ['leader', 'follower']) {
    it(
      `of a ${role} delay no command of the only other member`,
      on(2, async (cluster, ...hosts) => {
        const [slow, other] = (role === 'leader' ? hosts : hosts.toReversed()) as [
          MemberHost,
          MemberHost,
        ];
        slow.habits.snapshotMs = 15_000;
        await other.propose(LARGE);
        await cluster.until('a pause', () => slow.isPaused);
        const from = cluster.world.now;
        // This is more than a leader lets wait, or than a follower may leave unapplied.
        for (let count = role === 'leader' ? 70 : 12; count > 0; count--)
          await other.propose(2 ** 20);
        expect(cluster.world.now - from).toBeLessThan(3_000);
        await expect(slow.read()).rejects.toThrow('is taking a snapshot');
        await slow.read();
      }),
    );
  }

  it(
    'delay no call after resume, and have no later command',
    on(1, async (cluster, host) => {
      Object.assign(host.habits, { snapshotMs: 15_000, resumes: true });
      await host.propose(LARGE);
      await cluster.world.sleep(500);
      await Promise.all([host.propose(), host.read()]);
      await cluster.until('the snapshot', () => haveSaved([host]));
      await host.start();
      await host.read();
      expect(host.items).toHaveLength(3);
      expect(cluster.warnings).toEqual([]);
    }),
  );

  it(
    'end when they stall, and get more time if they were only slow',
    on(1, async (cluster, host) => {
      host.habits.snapshotMs = 45_000;
      await host.propose(LARGE);
      await cluster.world.sleep(15_000);
      await host.propose();
      await cluster.world.sleep(100);
      expect(cluster.warnings).toEqual([expect.stringContaining('no further data')]);
      expect(host.vfs.paths.join()).not.toContain('snapshot');
      await cluster.until('the snapshot', () => haveSaved([host]), 100_000);
      expect(cluster.warnings).toHaveLength(1);
      await host.start();
      await host.read();
      expect(host.items).toHaveLength(3);
    }),
  );

  it(
    'are installed once by a slow restore under load',
    on(3, async (cluster, leader, wiped) => {
      await purge(cluster);
      wiped.habits.restoreMs = 25_000;
      wiped.wipe();
      await wiped.start();
      while (!cluster.isHealthy) await purge(cluster);
      expect(cluster.installs).toBe(1);
      expect(cluster.leader).toBe(leader);
    }),
  );

  it(
    'report a restore that hangs, and let the member close',
    on(3, async (cluster, _, wiped) => {
      await purge(cluster);
      wiped.habits.restoreMs = NEVER;
      wiped.wipe();
      await wiped.start();
      await cluster.until('a warning', () => cluster.warnings.join().includes('restore has not'));
      await wiped.member!.close();
      wiped.habits.restoreMs = 0;
      await wiped.start();
      await cluster.healthy();
    }),
  );
});

describe('the recovery of a RaftMember', () => {
  const recover = (host: MemberHost) => recoverMember(host.boot(), DIRECTORY);

  it(
    'changes nothing while another member runs, even a hanging one',
    on(3, async (cluster, leader, one, other) => {
      leader.stop();
      other.life.block(5_000);
      await expect(recover(one)).rejects.toMatchObject({
        code: 'DLE_CHANGE_REFUSED',
        message: expect.stringContaining(other.address),
      });
      await Promise.all([leader.start(), one.start()]);
      await cluster.healthy();
    }),
  );

  it(
    'keeps a command that the survivor does not know to be committed',
    on(2, async (_, leader, survivor) => {
      await leader.propose();
      expect(survivor.items.length).toBeLessThan(2);
      for (const host of [leader, survivor]) host.stop('crash');
      await recover(survivor);
      await survivor.start();
      await survivor.read();
      expect(survivor.items).toHaveLength(2);
    }),
  );

  it(
    'lets no old member in, and none be recovered as well',
    on(3, async (cluster, leader, old, lost) => {
      for (const host of [old, lost]) host.stop();
      await recover(leader);
      await leader.start();
      await expect(recover(old)).rejects.toThrow(leader.address);
      old.isLeftBehind = true;
      await old.start();
      await expect(leader.member!.addMember(old.address)).rejects.toThrow('an empty directory');
      await leader.propose();
      expect(cluster.warnings.join()).toContain('belongs to cluster');
    }),
  );

  it(
    'stops an old majority for good, also at a later member and after a second recovery',
    on(5, async (cluster, survivor, later, ...old) => {
      for (const host of cluster.hosts) host.stop();
      await recover(survivor);
      later.wipe();
      await Promise.all([survivor.start(), later.start()]);
      await survivor.member!.addMember(later.address);
      await later.propose();
      survivor.stop();
      await recover(later);
      await later.start();
      for (const host of old) host.isLeftBehind = true;
      await Promise.all(old.map((host) => host.start()));
      for (const host of old) {
        await expect(host.propose()).rejects.toMatchObject({ code: 'DLE_MEMBER_REMOVED' });
      }
      await later.propose();
      for (const host of cluster.hosts) host.stop('crash');
      await Promise.all(old.map((host) => host.start()));
      expect(old.map(({ member, dismissals }) => member ?? dismissals)).toEqual([2, 2, 2]);
    }),
  );

  it(
    'is named once a majority has started empty, and not while a disk may come back',
    on(3, async (cluster, survivor, wiped, absent) => {
      const warnings = () => cluster.warnings.filter((line) => line.includes('quorum is lost'));
      absent.stop();
      wiped.wipe();
      await wiped.start();
      await cluster.world.sleep(15_000);
      expect(warnings()).toEqual([]);
      absent.wipe();
      await absent.start();
      await expect(survivor.propose()).rejects.toThrow(/quorum is lost.*RaftMember.recover/);
      await expect(wiped.read()).rejects.toThrow('RaftMember.recover');
      expect([...new Set(warnings())]).toEqual([expect.stringContaining(absent.address)]);
    }),
  );

  it(
    'refuses a member that has started empty after the loss',
    on(3, async (cluster, _, wiped, lost) => {
      for (const host of [wiped, lost]) host.wipe();
      await expect(inspectMember(wiped.boot(), DIRECTORY)).rejects.toThrow('has no data');
      expect(wiped.vfs.paths).toEqual([]);
      await cluster.world.sleep(3_000);
      await wiped.start();
      await cluster.world.sleep(1_000);
      await expect(recover(wiped)).rejects.toThrow('has received nothing');
    }),
  );
});

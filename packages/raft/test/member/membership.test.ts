import { systemClock as clock, silentLogger as logger, SeededRandom } from '@dle/common';
import { MemberTransport } from '@dle/net';
import { LogStore } from '@dle/storage';
import { MemVfs } from '@dle/storage/testing';
import { expect, it } from 'vitest';
import { DEFAULT_RAFT_CONFIG, RaftLog, RaftNode } from '../../src/index.js';
import { Membership } from '../../src/member/membership.js';

it.each([1, 2, 3])(
  'a member is no voter until its promotion is complete: commit %i',
  async (commit) => {
    const random = new SeededRandom(1);
    const runtime = { clock, logger, random, vfs: new MemVfs({ random, clock }) };
    const store = await LogStore.open('/node', { replicated: true }, runtime);
    const members = [1, 2, 3].map((node) => ({ node, address: `127.0.0.1:${node}` }));
    const log = new RaftLog(store);
    await log.bootstrap({ voters: [1, 2], learners: [3], members });
    log.appendConfiguration({ voters: [1, 2, 3], outgoing: [1, 2], members }, 2, 1);
    await store.log.whenFlushed(log.appendConfiguration({ voters: [1, 2, 3], members }, 3, 1));
    log.setCommit(commit);
    const transport = new MemberTransport({ id: 1, address: members[0]!.address });
    const raft = await RaftNode.start(
      { ...runtime, log, transport, stateMachine: store },
      { ...DEFAULT_RAFT_CONFIG, id: 1 },
    );
    const shown = new Membership(runtime, raft, transport, {
      ...members[0]!,
      cluster: 'c',
    }).members();
    raft.stop();
    await Promise.all([store.close(), transport.close()]);
    expect(shown.map(({ isVoter }) => isVoter)).toEqual([true, true, commit === 3]);
  },
);

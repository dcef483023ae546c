import { assert } from '@dle/common/internal';
import type { Configuration, MembershipChange, NodeId, ReadLevel } from '../../src/core/types.js';
import {
  describeConfiguration,
  describeEntry,
  describeMessage,
} from '../../src/testing/describe.js';
import type { TestNode } from '../../src/testing/index.js';
import { type Choice, ManualCluster, type Preset } from './manual-cluster.js';

/**
 * Plays a trace and returns it with the current behavior of the cores. A trace file contains
 * comments (`# …`), commands (`> …`), and below each command the resulting steps.
 *
 * ```
 * nodes 1 2 3 [of 1 2] [empty 4]  starts a cluster; `of`: its voters; `empty`: further nodes
 * option NAME VALUE               sets a core option; before `nodes`
 * log 2 TERMS [in T] [votes N]    sets the log of node 2 after its first entry, as a list of terms.
 *                                 `3=1,2` is a configuration of term 3, `3=2,3/1,2` a joint one,
 *                                 `3=1,2+3` one with a learner. Sets its term and vote too
 * campaign 1
 * propose 1 x y [size 50]
 * read 1 [lease | follower | followerLease]
 * transfer 1 [2]                  transfers leadership from node 1 to node 2
 * resign 1
 * change 1 add 4 promote 5 demote 2 remove 3
 * deliver [1->2 | ->2] [N | last] delivers messages that are in transit now
 * drop, duplicate                 with the same arguments as `deliver`
 * stabilize                       delivers messages until none are in transit
 * hold flush 2, release flush 2   holds back the flushes of node 2
 * flush 2 [WRITE]                 flushes held writes
 * fail log 2                      the log accepts no more writes, and the node stops
 * crash 2 [keep N]                loses all unflushed writes except the first N
 * restart 2
 * pause 2, resume 2
 * purge 1
 * install 2, lose snapshot 2      completes or fails the snapshot transfer to node 2
 * full 2, free 2                  the disk is full, or has free space again
 * wipe 2                          replaces the disk, saves only term and vote, and restarts
 * forget 2 INDEX                  loses the entries from INDEX on without an error, and restarts
 * cut 1 2, cut 1->2, heal         disconnects nodes, in both directions or in one
 * advance MS                      runs ticks only
 * run MS                          runs ticks and delivers messages
 * log, status, transit            shows the logs, the nodes or the messages in transit
 * quietly COMMAND                 runs a command without output
 * ```
 */
export function play(text: string): string {
  const player = new Player();
  const output: string[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith('#') || line === '') output.push(line);
    if (!line.startsWith('> ')) continue;
    const shown = player.perform(line.slice(2));
    output.push(line, ...shown);
    if (shown.length > 0) output.push('');
  }
  return `${withoutDoubleGaps(output).join('\n').trimEnd()}\n`;
}

/** Replaces several blank lines by one. */
function withoutDoubleGaps(lines: readonly string[]): readonly string[] {
  return lines.filter((line, at) => line !== '' || (lines[at - 1] ?? '') !== '');
}

class Player {
  readonly #options: Record<string, number | boolean> = {};
  #cluster: ManualCluster | undefined;

  perform(command: string): readonly string[] {
    const [verb, ...rest] = command.split(' ');
    if (verb === 'quietly') {
      this.perform(rest.join(' '));
      return [];
    }
    const shown = this.#do(verb!, rest);
    return [...(this.#cluster?.takeLines() ?? []), ...shown];
  }

  get cluster(): ManualCluster {
    assert(this.#cluster !== undefined, 'a trace begins with its nodes');
    return this.#cluster;
  }

  #do(verb: string, words: readonly string[]): readonly string[] {
    switch (verb) {
      case 'option':
        this.#options[words[0]!] = words[1] === 'true' || Number(words[1]);
        return [];
      case 'nodes': {
        const [known, empty = []] = split(words, 'empty');
        const [ids, voters] = split(known, 'of');
        this.#cluster = new ManualCluster(numbers(ids), this.#options, numbers(voters ?? ids));
        this.#cluster.addEmpty(numbers(empty));
        return [];
      }
      case 'log':
        if (words.length === 0) return this.#show(showLog);
        this.#preset(words);
        return [];
      case 'status':
        return this.#show(showStatus);
      case 'transit':
        return this.cluster.inTransit.map(describeMessage);
      case 'hold':
        this.cluster.holdFlush(Number(words[1]));
        return [];
      case 'release':
        this.cluster.releaseFlush(Number(words[1]));
        return [];
      default:
        return this.#act(verb, words);
    }
  }

  #act(verb: string, words: readonly string[]): readonly string[] {
    const { cluster } = this;
    const node = Number(words[0]);
    switch (verb) {
      case 'campaign':
        cluster.campaign(node);
        return [];
      case 'propose': {
        const [values, size] = split(words.slice(1), 'size');
        cluster.propose(node, values, Number(size?.[0] ?? 10));
        return [];
      }
      case 'transfer':
        cluster.transfer(node, Number(words[1] ?? 0));
        return [];
      case 'resign':
        cluster.resign(node);
        return [];
      case 'change':
        cluster.changeMembers(node, change(words.slice(1)));
        return [];
      case 'read':
        cluster.read(node, words[1] as ReadLevel | undefined);
        return [];
      case 'deliver':
        cluster.deliver(choice(words));
        return [];
      case 'drop':
        return cluster.drop(choice(words)).map((message) => `lost: ${describeMessage(message)}`);
      case 'duplicate':
        cluster.duplicate(choice(words));
        return [];
      case 'stabilize':
        cluster.stabilize();
        return [];
      case 'flush':
        cluster.flush(node, words[1] === undefined ? undefined : Number(words[1]));
        return [];
      case 'crash':
        cluster.crash(node, Number(words[2] ?? 0));
        return [];
      case 'fail':
        cluster.failLog(Number(words[1]));
        return [];
      case 'purge':
        cluster.purge(node);
        return [];
      case 'install':
        cluster.install(node);
        return [];
      case 'lose':
        cluster.loseSnapshot(Number(words[1]));
        return [];
      case 'full':
      case 'free':
        cluster.setDiskFull(node, verb === 'full');
        return [];
      case 'wipe':
        cluster.wipe(node);
        return [];
      case 'forget':
        cluster.forget(node, Number(words[1]));
        return [];
      case 'restart':
        cluster.restart(node);
        return [];
      case 'pause':
        cluster.paused.add(node);
        return [];
      case 'resume':
        cluster.paused.delete(node);
        return [];
      case 'cut':
        this.#cut(words);
        return [];
      case 'heal':
        cluster.links.heal();
        return [];
      case 'advance':
        cluster.advance(node);
        return [];
      case 'run':
        cluster.run(node);
        return [];
      default:
        throw new Error(`there is no command ${verb}`);
    }
  }

  #preset(words: readonly string[]): void {
    const [before, votes] = split(words.slice(1), 'votes');
    const [terms, term] = split(before, 'in');
    const presets = terms.map((word): Preset => {
      const [entryTerm, members] = word.split('=');
      const preset = { term: Number(entryTerm) };
      return members === undefined ? preset : { ...preset, configuration: configuration(members) };
    });
    const inTerm = Number(term?.[0] ?? presets.at(-1)?.term ?? 1);
    this.cluster.preset(Number(words[0]), presets, inTerm, Number(votes?.[0] ?? 0));
  }

  #cut(words: readonly string[]): void {
    const { from, to } = choice(words);
    if (from === undefined) this.cluster.links.split([Number(words[0])], numbers(words.slice(1)));
    else this.cluster.links.cut(from, to!);
  }

  #show(show: (node: TestNode) => readonly string[]): readonly string[] {
    const ids = [...this.cluster.nodes.keys()];
    return ids.flatMap((id) => show(this.cluster.node(id)));
  }
}

function showLog(node: TestNode): readonly string[] {
  const { entries, durable } = node.log;
  const described = entries.map((entry) => {
    const isDurable = durable.entries[entry.index - 1] === entry;
    return `${describeEntry(entry)}${isDurable ? '' : ' (not flushed)'}`;
  });
  return [`${node.id}: ${described.join(', ')}`];
}

function showStatus(node: TestNode): readonly string[] {
  if (!node.isUp) return [`${node.id}: down`];
  const status = node.core.status();
  const { role, term, vote, leader, commit, lastIndex, durableIndex, peers } = status;
  const full = node.core.isClusterFull ? ', cluster full' : '';
  return [
    `${node.id}: ${role} in term ${term}, vote ${vote}, leader ${leader}, last ${lastIndex}, durable ${durableIndex}, commit ${commit}, ${describeConfiguration(status)}${full}`,
    ...peers.map(
      (peer) =>
        `   ${peer.id}: ${peer.state}, match ${peer.match}, next ${peer.next}, ${peer.inflightAppends} in flight${peer.isRemoved ? ', removed' : ''}`,
    ),
  ];
}

/** Parses a configuration such as `2,3/1,2+4`: voters, outgoing voters and learners. */
function configuration(text: string): Configuration {
  const [, voters = '', outgoing, learners] = /^([\d,]+)(?:\/([\d,]+))?(?:\+([\d,]+))?$/.exec(
    text,
  )!;
  return {
    voters: numbers(voters.split(',')),
    ...(outgoing !== undefined && { outgoing: numbers(outgoing.split(',')) }),
    ...(learners !== undefined && { learners: numbers(learners.split(',')) }),
  };
}

/** Parses a membership change such as `add 4 promote 5 6`. */
function change(words: readonly string[]): MembershipChange {
  const lists: Record<string, NodeId[]> = {};
  let verb = '';
  for (const word of words) {
    if (/^\d+$/.test(word)) lists[verb]!.push(Number(word));
    else {
      verb = word;
      lists[verb] = [];
    }
  }
  return lists;
}

function choice(words: readonly string[]): Choice {
  const link = words.find((word) => word.includes('->'));
  const [from, to] = link?.split('->') ?? [];
  const count = words.find((word) => word !== link);
  return {
    ...(from ? { from: Number(from) } : {}),
    ...(to ? { to: Number(to) } : {}),
    ...(count === undefined ? {} : { count: count === 'last' ? 'last' : Number(count) }),
  };
}

function split(words: readonly string[], at: string): [readonly string[], (readonly string[])?] {
  const position = words.indexOf(at);
  if (position < 0) return [words];
  return [words.slice(0, position), words.slice(position + 1)];
}

function numbers(words: readonly string[]): readonly NodeId[] {
  return words.map(Number);
}

import { planOf, type Story } from './story.js';

/** The leader stops while no message is on its way, so the timers show who leads next. */
const STOP: Story = {
  title: 'The leader stops',
  plan: planOf({ voters: 3, seed: 3, actions: '400.write,515.stop.leader' }),
  beats: [
    {
      after: 'The client is told that a=1 is saved.',
      say: 'Three nodes keep the same list of entries, the log. A client wrote a=1 to the leader, and the leader copied it to the others. A term is a numbered period with at most one leader. What if the leader fails?',
      press: 'Stop the leader',
    },
    {
      after: 'Node 2 stops.',
      say: 'The grey rings are timers. Each message of a leader resets them, and now none arrives. A node whose ring runs out asks the others to elect it.',
      ask: {
        text: 'Who leads next?',
        choices: ['Node 1', 'Node 2', 'Node 3', 'No node'],
        right: 'Node 3',
      },
    },
    {
      after: 'Node 3 asks for votes in term 3.',
      say: 'The timer of node 3 ran out first. It begins a new term, and asks for votes. It needs two of three.',
    },
    {
      after: 'A majority has “start”.',
      say: 'Node 3 had the shorter ring, so it asked first. It voted for itself, and node 1 voted for it. So node 3 leads, 0.2 seconds after the old leader stopped. Nothing is lost: a=1 was on a majority of the nodes before its client was told that it is saved.',
      isAnswer: true,
    },
  ],
};

const SPLIT: Story = {
  title: 'Three candidates',
  plan: planOf({ voters: 5, seed: 41, actions: '500.stop.leader' }),
  beats: [
    {
      after: 'A majority has “setup”, “start”.',
      say: 'Five nodes: a leader needs three votes. Each node votes once in a term, for the first one that asks.',
      press: 'Stop the leader',
    },
    {
      after: 'Node 5 stops.',
      say: 'The timers run down. They are random, so one of them usually ends first.',
    },
    {
      after: 'Node 4 asks for votes in term 3.',
      say: 'Three timers ended at almost the same time. Nodes 1, 2 and 4 ask for votes, and each votes for itself. Only the vote of node 3 is left, and a leader needs three.',
      ask: {
        text: 'Who wins this term?',
        choices: ['Node 1', 'Node 2', 'Node 4', 'No node'],
        right: 'No node',
      },
    },
    {
      after: 'Node 2 has lost the vote.',
      say: 'Node 1 has two votes, nodes 2 and 4 have one each. No node has three, so all wait again, each for another random time.',
      isAnswer: true,
    },
    {
      after: 'A majority has “start”.',
      say: 'Three nodes had asked at once, so none won: a split vote. In the next round one timer ended well before the others, and node 1 got all votes. There are never two leaders in a term, because no node votes twice in it.',
    },
  ],
};

const CUT: Story = {
  title: 'A leader is cut off',
  plan: planOf({
    voters: 5,
    seed: 2,
    actions: '400.write,500.cut.leader,510.write.leader,800.heal',
  }),
  beats: [
    {
      after: 'The client is told that a=1 is saved.',
      say: 'Node 2 leads, and a=1 is safe. What if the network of the leader fails, while the leader itself goes on? That is a network partition.',
      press: 'Cut off the leader',
    },
    {
      after: 'Node 2 writes “a=2”.',
      say: 'A client that still reaches node 2 has written a=2 to it. Node 2 cannot copy it to any other node. The other four can elect a leader, and all nodes take over the log of the newest leader.',
      ask: { text: 'Will a=2 survive?', choices: ['Yes', 'No'], right: 'No' },
    },
    {
      after: 'Node 2 gives up leading.',
      say: 'Node 2 heard nothing from a majority, so it gave up by itself. Its client is told the truth: the outcome of a=2 is unknown.',
    },
    {
      after: 'A majority has “start”.',
      say: 'The other four are a majority, and elected node 3. Compare entry 4 in the logs: node 2 has a=2, and the others have the start of term 3.',
      press: 'Reconnect node 2',
    },
    {
      after: 'Node 2 receives “start”, and drops “a=2”.',
      say: 'The cut-off leader gave up, the others elected a new one, and its log replaced a=2. No promise is broken: no client was told that a=2 is saved.',
      isAnswer: true,
    },
  ],
};

const FIGURE_8: Story = {
  title: 'An entry of an old term',
  plan: planOf({
    voters: 5,
    seed: 1,
    options: { maxAppendBytes: 10 },
    logs: { 1: [2], 2: [2], 5: [3] },
    term: 3,
    actions: '0.cut.5,1.campaign.1,55.cut.1.2.4,94.cut.1,95.stop.1,110.heal,235.campaign.5',
  }),
  beats: [
    {
      after: 'Node 5 is cut off from the others.',
      say: 'This is figure 8 of the Raft paper. Two leaders have failed: the one of term 2 had copied x to one other node, the one of term 3 had written y only to itself.',
      press: 'Let node 1 lead',
    },
    {
      after: 'Node 1 leads in term 4.',
      say: 'Node 1 leads again, and copies its old entry x to the others.',
    },
    {
      after: 'Node 3 receives “x”.',
      say: 'Now x is on nodes 1, 2 and 3: three of five. Node 5 has y in its place, from a later term. A node may vote for any node whose last entry has a later term than its own.',
      ask: { text: 'Is x safe?', choices: ['Yes', 'No'], right: 'No' },
    },
    {
      after: 'Node 1 stops.',
      say: 'Node 1 fails, and node 5 comes back with y.',
    },
    {
      after: 'Node 5 leads in term 5.',
      say: 'Node 5 can win: y is of term 3, and x only of term 2. The node with the later last entry gets the votes.',
    },
    {
      after: 'A majority has “setup”, “y”, “start”.',
      say: 'x was on a majority, and it is gone. So a leader trusts a majority only for entries of its own term; these make all entries before them safe. No client was ever told that x is saved.',
      isAnswer: true,
    },
  ],
};

const DISK: Story = {
  title: 'A disk hangs',
  plan: planOf({ voters: 3, seed: 3, actions: '400.slow.leader,450.write' }),
  beats: [
    {
      after: 'A majority has “setup”, “start”.',
      say: 'A node counts an entry only when it is on its disk. What if the disk of the leader hangs?',
      press: 'Let the disk hang',
    },
    {
      after: 'Node 2 writes “a=1”.',
      say: 'A client has written a=1 to the leader, whose disk does not answer. The leader still sends it to the others, and an entry is safe once a majority has it on disk.',
      ask: { text: 'Can a=1 become safe?', choices: ['Yes', 'No'], right: 'Yes' },
    },
    {
      after: 'A majority has “a=1”.',
      say: 'Nodes 1 and 3 have a=1 on their disks. They are a majority without the leader.',
      isAnswer: true,
    },
    {
      after: 'Node 2 gives up leading.',
      say: 'The disk has hung for too long, so node 2 hands over. It had not answered its client, which is told that the outcome is unknown.',
    },
    {
      after: 'A majority has “start”.',
      say: 'Two other disks saved the write, and the leader with the bad disk handed over. Unknown did not mean lost: a=1 is on the new leader.',
    },
  ],
};

const MEMBERS: Story = {
  title: 'A node is replaced',
  plan: planOf({ voters: 3, spares: 1, seed: 3, actions: '500.add.4,700.replace.1.4' }),
  beats: [
    {
      after: 'A majority has “setup”, “start”.',
      say: 'Nodes 1, 2 and 3 are the members. Node 4 is new, and is to take the place of node 1.',
      press: 'Add node 4',
    },
    {
      after: 'Node 4 receives “setup”, “start”, “123+4”.',
      say: 'Node 4 receives the log first. It does not vote yet, which is what the entry “123+4” says.',
      press: 'Replace node 1',
    },
    {
      after: 'Node 2 writes “123&234”.',
      say: 'The change is an entry in the log: “123&234” names the old and the new members. The nodes learn of it one after the other. The old and the new members must never decide different things.',
      ask: {
        text: 'Which nodes decide meanwhile?',
        choices: ['1, 2, 3', '2, 3, 4', 'Either group', 'Both groups'],
        right: 'Both groups',
      },
    },
    {
      after: 'Node 4 receives “123&234”.',
      say: 'Both: while this entry is on its way, every decision needs a majority of 1, 2, 3 and a majority of 2, 3, 4.',
      isAnswer: true,
    },
    {
      after: 'A majority has “123&234”.',
      say: 'Both groups have agreed. Node 2 writes the new members, who decide alone from here on.',
    },
    {
      after: 'A majority has “234”.',
      say: 'Node 4 votes in place of node 1. For a moment two majorities had to agree, so the old and the new members could never elect two leaders. This is joint consensus.',
    },
  ],
};

const FLAPPING: Story = {
  title: 'A node comes and goes',
  plan: planOf({ voters: 3, seed: 3, actions: '400.cut.1,700.heal' }),
  beats: [
    {
      after: 'A majority has “setup”, “start”.',
      say: 'The network of node 1 is unreliable. Nodes 2 and 3 are well.',
      press: 'Cut off node 1',
    },
    {
      after: 'Node 1 hears no leader, and asks whether it could win.',
      say: 'The timer of node 1 ran out. Soon its links work again, and it will believe that there is no leader. A leader gives up when it hears of a higher term: compare the terms of the nodes.',
      ask: { text: 'Will it disturb the leader?', choices: ['Yes', 'No'], right: 'No' },
    },
    {
      after: 'Node 1 follows node 2.',
      say: 'Node 1 only asked whether it could win (a pre-vote), and stayed in term 2. With a higher term, it would have forced node 2 to give up. So the leader stays, however often node 1 comes and goes.',
      isAnswer: true,
    },
  ],
};

const TWELVE_WRITES = Array.from({ length: 12 }, (_, count) => `${420 + count * 20}.write`);

const LATE: Story = {
  title: 'A node comes back',
  plan: planOf({
    voters: 3,
    seed: 3,
    options: { logRetentionBytes: 100, maxLogBytes: 300 },
    actions: ['400.stop.1', ...TWELVE_WRITES, '700.purge', '760.start.1'].join(','),
  }),
  beats: [
    {
      after: 'A majority has “setup”, “start”.',
      say: 'Logs cannot grow for ever. What if a node is away while the others go on?',
      press: 'Stop node 1',
    },
    {
      after: 'Node 1 stops.',
      say: 'Clients write twelve values. Nodes 2 and 3 are a majority, so all of them are saved.',
    },
    {
      after: 'Node 2 removes its oldest entries: its state contains them.',
      say: 'Node 2 has removed its oldest entries from the log. Their values are in its state, but node 1 lacks them.',
      ask: {
        text: 'What will node 1 receive when it starts?',
        choices: ['The missing entries', 'The whole state', 'Nothing'],
        right: 'The whole state',
      },
    },
    {
      after: 'Node 2 sends its whole state to node 1.',
      say: 'The log no longer reaches back far enough, so node 2 sends its whole state: a snapshot.',
      isAnswer: true,
    },
    {
      after: 'Node 1 follows node 2.',
      say: 'Node 1 was away so long that the log did not reach back to it. It got the whole state instead, and follows the log again from there.',
    },
  ],
};

export const STORIES: readonly Story[] = [
  STOP,
  SPLIT,
  CUT,
  FIGURE_8,
  DISK,
  MEMBERS,
  FLAPPING,
  LATE,
];

import { createServer } from 'node:http';
import { RaftMember } from '@dle/raft';

const [port, address = '', ...others] = process.argv.slice(2);
let total = 0;
const member = await RaftMember.start({
  address,
  peers: [address, ...others],
  directory: `data/counter-${port}`,
  machine: {
    apply: (command) => (total += Number(command.toString()) || 0),
    snapshot: () => String(total),
    restore: (snapshot) => (total = Number(snapshot.toString())),
  },
  logRetentionBytes: 16_384, // a small state can afford frequent snapshots
  onFailure: () => process.exit(1),
});

async function answer(verb = '', word = '') {
  if (verb === 'add') return member.propose(word);
  if (verb === 'join') await member.addMember(word);
  if (verb === 'leave') await member.removeMember(word);
  await member.read();
  return { total, ...member.status() };
}
createServer(({ url = '' }, response) =>
  answer(...url.split('/').slice(1)).then(
    (result) => response.end(JSON.stringify(result)),
    (error) => response.writeHead(503).end(`${error.code}: ${error.message}`),
  ),
).listen(Number(port), '127.0.0.1');

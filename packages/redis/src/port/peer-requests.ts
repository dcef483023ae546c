import { inTurns, latin1, type Sliced } from '@dle/common/internal';
import type { Backend, Command } from '../backend.js';
import { killClients, listClients, unblockClient } from './admin/client-list.js';
import type { Pause } from './admin/pause.js';
import type { PortState } from './client.js';
import { numberIn, numberWord, type PeerRequestName } from './peer-request-words.js';
import { packTopics } from './pubsub/packed-topics.js';
import { redirectTo } from './tracking/tracker.js';

const ABOUT_SUBSCRIPTIONS: ReadonlySet<string> = new Set<PeerRequestName>([
  'subscribers',
  'shardSubscribers',
  'channels',
  'shardChannels',
  'patterns',
]);

/** Answers a request. `run` says whether long work may continue in later turns. */
export function answerRequest(
  request: Command,
  { backend, subscriptions, cursors, clients, slowLog, monitors, pause }: PortState,
  run: (work: Sliced<Command>) => Command | Promise<Command>,
): Command | Promise<Command> {
  const words = request.slice(1);
  const name = latin1(request[0]!) as PeerRequestName;
  switch (name) {
    case 'publish':
    case 'spublish': {
      const count = subscriptions.relay(words[0]!, words[1]!, name === 'spublish');
      return typeof count === 'number' ? [numberWord(count)] : count.then((n) => [numberWord(n)]);
    }
    case 'subscribers':
    case 'shardSubscribers': {
      const channels = subscriptions[name === 'subscribers' ? 'channels' : 'shardChannels'];
      return words.map((word) => numberWord(channels.of(latin1(word))?.since.size ?? 0));
    }
    case 'channels':
    case 'shardChannels':
    case 'patterns':
      return run(packTopics(subscriptions[name]));
    case 'position': {
      const position = cursors.find(numberIn(words[0]));
      return position === undefined ? [] : [position];
    }
    case 'cursor':
      cursors.addCopy(numberIn(words[0]), words[1]!);
      return [];
    case 'clients':
      return run(listClients(clients, words));
    case 'catchUp':
      if (!backend.provides('catchUp')) return [];
      return (words.length === 0 ? backend.catchUp() : whenFlowing(backend, pause)).then(
        () => [numberWord(1)],
        () => [numberWord(0)],
      );
    case 'kill':
    case 'killUser':
      return run(killClients(clients, numberIn(words[0]), words.slice(1)));
    case 'unblock': {
      const wasBlocked = unblockClient(clients.get(numberIn(words[0])), numberIn(words[1]) === 1);
      return [numberWord(Number(wasBlocked))];
    }
    case 'invalidate': {
      const keys = words.length > 1 ? words.slice(1) : undefined;
      return [numberWord(Number(redirectTo(clients.get(numberIn(words[0])), keys)))];
    }
    case 'slowLog':
      return slowLog.answer(request);
    case 'monitor':
      monitors.addNode(numberIn(words[0]));
      return [];
    case 'monitored':
      return [numberWord(monitors.hear(words[0]))];
    case 'pause':
      return pause.begin(numberIn(words[0]), numberIn(words[1]) === 1).then(() => [numberWord(1)]);
    case 'unpause':
      pause.end();
      return [numberWord(1)];
    // A later release may have more requests.
    default:
      return [];
  }
}

/** Resolves when the node reaches a leader, and has answered the commands that waited for one. */
async function whenFlowing(backend: Backend, pause: Pause): Promise<void> {
  await backend.catchUp();
  await pause.whenAnswered();
}

/** Answers a request of another port, and spreads long work over several event-loop turns. */
export function answerInTurns(request: Command, state: PortState): Command | Promise<Command> {
  const answer = answerRequest(request, state, (work) => inTurns(state, work));
  if (!ABOUT_SUBSCRIPTIONS.has(latin1(request[0]!))) return answer;
  // The answer waits until the leader has counted the subscriptions, because a client that sees a
  // subscription in `PUBSUB` relies on it as if it were confirmed.
  return Promise.resolve(answer).then(async (words) => {
    await state.backend.whenCounted();
    return words;
  });
}

/** Asks all ports, this one first. */
export async function askAll(state: PortState, request: Command): Promise<readonly Command[]> {
  const [own, others] = await Promise.all([
    answerInTurns(request, state),
    state.backend.ask(request),
  ]);
  return [own, ...others];
}

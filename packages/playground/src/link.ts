import { Player, type Show } from './player.js';
import { formatActions, LinkProblem, MAX_NODES, parseActions, wholeNumber } from './run/plan.js';
import { STORIES } from './stories/stories.js';

const OTHER_VERSION =
  'This link is from another version of dle. What you see may differ from what it showed.';
const MAX_SEED = 999_999;
/** The limit for the event number in a link. No run has this many events. */
const MAX_EVENT = 999_999;

/**
 * Returns the part of a link after `#`, which no server sees. Examples:
 * `story=3&event=210&run=eed1e569`, `nodes=5&seed=2&do=400.write,500.stop.2&event=98&run=0f0f0f0f`.
 */
export function formatLink({ show, view, fingerprint }: Player): string {
  const { plan, story } = show;
  const parts = story
    ? [`story=${STORIES.indexOf(story) + 1}`]
    : [`nodes=${plan.voters}`, `seed=${plan.seed}`];
  if (story?.plan !== plan) parts.push(`do=${formatActions(plan.actions)}`);
  return [...parts, `event=${view.event}`, `run=${fingerprint}`].join('&');
}

/**
 * Returns a player that shows what the link says. If this is not possible, it shows the first
 * story, and `problem` says why.
 */
export function openLink(hash: string): {
  readonly player: Player;
  readonly problem: string | undefined;
} {
  const [story] = STORIES;
  const first = { story, plan: story!.plan };
  if (hash.length < 2) return { player: new Player(first), problem: undefined };
  try {
    const fields = new Map(hash.slice(1).split('&').map(split));
    const player = new Player(showOf(fields));
    const event = fields.get('event');
    if (event !== undefined) player.to(wholeNumber(event, 0, MAX_EVENT, 'event'));
    const isSame = (fields.get('run') ?? player.fingerprint) === player.fingerprint;
    return { player, problem: isSame ? undefined : OTHER_VERSION };
  } catch (thrown) {
    if (!(thrown instanceof LinkProblem)) throw thrown;
    return { player: new Player(first), problem: `This link does not work. ${thrown.message}` };
  }
}

function showOf(fields: ReadonlyMap<string, string>): Show {
  const number = fields.get('story');
  const actions = fields.get('do');
  if (number !== undefined) {
    const story = STORIES[wholeNumber(number, 1, STORIES.length, 'story') - 1]!;
    if (actions === undefined) return { plan: story.plan, story };
    const { voters, spares = 0 } = story.plan;
    const plan = { ...story.plan, actions: parseActions(actions, voters + spares) };
    return { plan, story };
  }
  const voters = wholeNumber(fields.get('nodes') ?? '', 1, MAX_NODES, 'nodes');
  const seed = wholeNumber(fields.get('seed') ?? '', 0, MAX_SEED, 'seed');
  const plan = { voters, seed, actions: parseActions(actions ?? '', voters) };
  return { plan, story: undefined };
}

function split(part: string): [string, string] {
  const at = part.indexOf('=');
  if (at === -1) throw new LinkProblem(`It has a part without a value: ${part}`);
  return [part.slice(0, at), part.slice(at + 1)];
}

import { type Action, LAST_MS, MAX_ACTIONS, type Plan } from './run/plan.js';
import { type Change, Run } from './run/run.js';
import type { View } from './run/view.js';
import { type Beat, countBeats, type Story } from './stories/story.js';

/**
 * Virtual milliseconds per real millisecond. A message is then on screen for a quarter of a second.
 */
const SPEED = 1 / 25;
/**
 * A frame counts for at most this long. If it took longer, the page was hidden, and the run
 * continues where it was.
 */
const LONGEST_FRAME_MS = 50;
/** `next` advances by at most this many virtual milliseconds if nothing changes. */
const QUIET_MS = 1_000;
/** The run pauses this long for each word of a new caption. */
const READING_MS_PER_WORD = 200;
/** How long each change is shown to readers who want no motion. */
const STILL_MS = 1_500;

/** By this virtual time, the first leader is elected. */
const FIRST_MS = 400;
const LONGEST_STORY_MS = 3_000;

/** What is being played. */
export interface Show {
  readonly plan: Plan;
  /**
   * The story that the plan comes from. Its captions are shown unless the reader has changed the
   * plan.
   */
  readonly story: Story | undefined;
}

/** Plays a run forwards and backwards. It knows nothing of the page. */
export class Player {
  #isPlaying = false;
  /** The real time in milliseconds until the run continues. */
  #wait = 0;
  /** The answer of the reader to the last question. */
  guess: string | undefined;
  #show!: Show;
  #run!: Run;
  /** The longest run of this plan so far. Its changes are those of the timeline. */
  #longest!: Run;
  /** Virtual time, also between two events. */
  #clock = 0;
  #view: View | undefined;
  /** The shows that the reader has changed, each with the event at which that happened. */
  #earlier: (Show & { readonly event: number })[] = [];

  constructor(show: Show) {
    this.open(show);
  }

  /** Starts a story with its first caption, and other plans when a node leads. */
  open(show: Show): void {
    this.#earlier = [];
    this.guess = undefined;
    this.#load(show, Math.max(FIRST_MS, show.plan.actions.at(-1)?.at ?? 0));
    const first = this.#captions?.beats[0]?.after;
    const opening = this.#longest.changes.find(({ text }) => text === first);
    if (opening === undefined) this.toTime(FIRST_MS);
    else this.to(opening.event);
  }

  get show(): Show {
    return this.#show;
  }

  get isPlaying(): boolean {
    return this.#isPlaying;
  }

  /** Whether nothing moves, also because a new caption is being read. */
  get isStill(): boolean {
    return !this.#isPlaying || this.#wait > 0;
  }

  play(): void {
    this.#isPlaying = !this.#isAtEnd;
    this.#wait = 0;
  }

  pause(): void {
    this.#isPlaying = false;
  }

  get clock(): number {
    return this.#clock;
  }

  get view(): View {
    this.#view ??= this.#run.view();
    return this.#view;
  }

  get fingerprint(): string {
    return this.#run.fingerprint;
  }

  get broken(): string | undefined {
    return this.#run.broken;
  }

  /** All changes that the timeline shows. */
  get changes(): readonly Change[] {
    return this.#longest.changes;
  }

  /** The end of the timeline. */
  get end(): number {
    return this.#longest.now;
  }

  /** What changed last. */
  get lastChange(): Change | undefined {
    return this.#run.changes.at(-1);
  }

  get beat(): Beat | undefined {
    const story = this.#captions;
    return story?.beats[countBeats(story, this.#run.changes) - 1];
  }

  /** The story, unless the reader has changed what happens. */
  get #captions(): Story | undefined {
    const { story, plan } = this.#show;
    return story?.plan === plan ? story : undefined;
  }

  /** Whether the story is over. */
  get isOver(): boolean {
    return this.beat !== undefined && this.beat === this.#show.story?.beats.at(-1);
  }

  get canReturn(): boolean {
    return this.#earlier.length > 0;
  }

  /** Answers the question of the story; undefined if the reader has no guess. */
  answer(choice: string | undefined): void {
    const right = this.beat?.ask?.right;
    if (choice === undefined) this.guess = undefined;
    else
      this.guess =
        choice === right ? 'You were right.' : `You said: ${choice}. The answer is: ${right}.`;
  }

  /**
   * Plays for `elapsed` real milliseconds, and stops where the reader is asked something. Without
   * motion, it goes from change to change.
   */
  advance(elapsed: number, hasMotion = true): void {
    if (!this.#isPlaying) return;
    const shown = Math.min(elapsed, LONGEST_FRAME_MS);
    this.#wait -= shown;
    if (this.#wait > 0) return;
    if (!hasMotion) {
      this.skip();
      return;
    }
    const until = this.#clock + shown * SPEED;
    const before = this.beat;
    while (this.beat === before && this.#run.nextTime <= until && this.#step());
    this.#clock = this.beat === before ? until : this.#run.now;
    this.#goOn(before, 0);
  }

  /** Goes to the next change. */
  next(): void {
    this.pause();
    const seen = this.#run.changes.length;
    const until = Math.min(this.#clock + QUIET_MS, Math.max(this.#clock, LAST_MS));
    while (this.#run.changes.length === seen && this.#run.nextTime <= until && this.#step());
    this.#clock = this.#run.changes.length === seen ? until : this.#run.now;
  }

  /** Goes to the next change, and plays on. */
  skip(): void {
    const before = this.beat;
    this.next();
    this.#goOn(before, STILL_MS);
  }

  /** Continues playing after the caption `before`, unless a new caption waits for the reader. */
  #goOn(before: Beat | undefined, wait: number): void {
    const { beat } = this;
    const isNew = beat !== undefined && beat !== before;
    const needsReader = isNew && Boolean(beat.press || beat.ask || this.isOver);
    this.#isPlaying = !needsReader && !this.#isAtEnd;
    const words = isNew ? beat.say.split(' ').length : 0;
    this.#wait = Math.max(wait, words * READING_MS_PER_WORD);
  }

  get #isAtEnd(): boolean {
    return this.#run.now >= LAST_MS || this.broken !== undefined;
  }

  /** Goes to the change before. */
  back(): void {
    const { event } = this.#run;
    this.to(this.#run.changes.findLast((change) => change.event < event)?.event ?? 0);
  }

  /** Replays the run up to this event. */
  to(event: number): void {
    this.#replay((run) => run.to(event));
  }

  /** Replays the run up to this time. */
  toTime(time: number): void {
    this.#replay((run) => run.until(time));
    this.#clock = time;
  }

  /** Whether the run is short enough for another action. */
  get canAct(): boolean {
    return this.#earlierActions.length < MAX_ACTIONS && this.#nextMs <= LAST_MS;
  }

  /**
   * The time of a new action. An action comes before all events of its millisecond, so it is put
   * into the next one.
   */
  get #nextMs(): number {
    return Math.floor(this.#clock) + 1;
  }

  get #earlierActions(): readonly Action[] {
    return this.#show.plan.actions.filter(({ at }) => at < this.#nextMs);
  }

  /** Does something to the cluster now. What the plan had for later is dropped. */
  act(verb: Action['verb'], ...nodes: Action['nodes']): void {
    const { plan, story } = this.#show;
    if (!this.canAct) return;
    const at = this.#nextMs;
    const { event } = this.#run;
    const before = this.#earlierActions;
    if (before.length < plan.actions.length || event < this.#longest.event) {
      this.#earlier.push({ ...this.#show, event });
    }
    const actions = [...before, { at, verb, nodes }];
    this.#load({ plan: { ...plan, actions }, story }, at);
    this.#run = this.#longest;
    this.#clock = at;
    this.#view = undefined;
  }

  /** Returns to what was played before the reader changed it. */
  return(): void {
    const earlier = this.#earlier.pop();
    if (earlier === undefined) return;
    const { event, ...show } = earlier;
    this.#load(show, FIRST_MS);
    this.to(event);
  }

  /**
   * Loads a show, and computes its run ahead for the timeline: a story to its end, and any other
   * plan up to `until`.
   */
  #load(show: Show, until: number): void {
    this.#show = show;
    const story = this.#captions;
    const run = new Run(show.plan).until(until);
    const isOver = () => !story || countBeats(story, run.changes) === story.beats.length;
    while (!isOver() && run.now < LONGEST_STORY_MS && run.next());
    this.#longest = run;
  }

  #replay(play: (run: Run) => void): void {
    this.pause();
    this.#run = new Run(this.#show.plan);
    play(this.#run);
    this.#clock = this.#run.now;
    this.#view = undefined;
    if (this.#run.event > this.#longest.event) this.#longest = this.#run;
  }

  #step(): boolean {
    this.#view = undefined;
    const hasMore = this.#run.next();
    if (this.#run.event > this.#longest.event) this.#longest = this.#run;
    return hasMore;
  }
}

import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import { isWord } from '../../protocol/words.js';
import { findCollection } from '../access.js';
import { integerIn } from '../arguments.js';
import { scoreOf } from '../sorted-sets/members.js';
import type { Shape } from './area.js';
import { type Point, pointOf } from './points.js';
import { floatIn, pointIn, unitIn } from './words.js';

const BAD_RADIUS = refusal('need numeric radius');
const BAD_WIDTH = refusal('need numeric width');
const BAD_HEIGHT = refusal('need numeric height');
const NEGATIVE_RADIUS = refusal('radius cannot be negative');
const NEGATIVE_BOX = refusal('height or width cannot be negative');
const BAD_COUNT = refusal('COUNT must be > 0');
const ANY_WITHOUT_COUNT = refusal('the ANY argument requires COUNT argument');
const NO_MEMBER = refusal('could not decode requested zset member');

/**
 * How a command gives its area after the key: as a point and a radius, as a member and a radius, or
 * through options.
 */
export type Form = 'point' | 'member' | 'options';

/**
 * The parsed arguments of a geo search. They are checked in the same order as in Redis, so that a
 * command with several mistakes gets the same error.
 */
export class Query {
  /** The set to search. If the key does not exist, `center` and `shape` may be unset. */
  readonly set: Collection | undefined;
  center!: Point;
  shape!: Shape;
  /** The length of the command's unit of distance, in meters. */
  unit = 1;
  withDistance = false;
  withScore = false;
  withPoint = false;
  /** 1 for the nearest first, -1 for the farthest, 0 for the order of the cells. */
  direction = 0;
  count: number = Number.POSITIVE_INFINITY;
  /** Whether the search ends as soon as it has `count` members. */
  takesAny = false;
  target: Uint8Array | undefined;
  storesDistance = false;
  readonly #words: Command;
  #origin: 'point' | 'member' | undefined;

  /** @throws Refusal */
  constructor(words: Command, keyspace: Keyspace, form: Form, mayStore: boolean) {
    this.#words = words;
    if (form === 'options' && mayStore) this.target = words[1];
    let at = this.target === undefined ? 1 : 2;
    this.set = findCollection(keyspace, words[at++]!, 'zset');
    if (form !== 'options') {
      at += this.#readCenter(at, form);
      if (form === 'point' || this.set !== undefined) this.#readCircle(at);
      at += 2;
    }
    for (; at < words.length; at++) {
      const taken =
        this.#readOption(at) ??
        (form === 'options' ? this.#readArea(at) : mayStore ? this.#readTarget(at) : undefined);
      if (taken === undefined) throw BAD_SYNTAX;
      at += taken;
    }
    this.#check(form);
    if (this.#hasCount && !this.takesAny) this.direction ||= 1;
  }

  get #hasCount(): boolean {
    return this.count !== Number.POSITIVE_INFINITY;
  }

  /**
   * Reads the option at `at`, and returns the number of its arguments, as the other `#read` methods
   * do. Returns undefined if the word is not such an option.
   */
  #readOption(at: number): number | undefined {
    if (this.#is(at, 'withdist')) this.withDistance = true;
    else if (this.#is(at, 'withhash')) this.withScore = true;
    else if (this.#is(at, 'withcoord')) this.withPoint = true;
    else if (this.#is(at, 'any')) this.takesAny = true;
    else if (this.#is(at, 'asc')) this.direction = 1;
    else if (this.#is(at, 'desc')) this.direction = -1;
    else if (this.#is(at, 'count', 1)) {
      this.count = integerIn(this.#words[at + 1]!);
      if (this.count <= 0) throw BAD_COUNT;
      return 1;
    } else return undefined;
    return 0;
  }

  #readTarget(at: number): number | undefined {
    this.storesDistance = this.#is(at, 'storedist', 1);
    if (!this.storesDistance && !this.#is(at, 'store', 1)) return undefined;
    this.target = this.#words[at + 1];
    return 1;
  }

  #readArea(at: number): number | undefined {
    const [origin, isBox] = [this.#origin, this.shape?.isBox];
    if (this.#is(at, 'frommember', 1) && origin !== 'point')
      return this.#readCenter(at + 1, 'member');
    if (this.#is(at, 'fromlonlat', 2) && origin !== 'member')
      return this.#readCenter(at + 1, 'point');
    if (this.#is(at, 'byradius', 2) && isBox !== true) return this.#readCircle(at + 1);
    if (this.#is(at, 'bybox', 3) && isBox !== false) return this.#readBox(at + 1);
    if (!this.#is(at, 'storedist') || this.target === undefined) return undefined;
    this.storesDistance = true;
    return 0;
  }

  #readCenter(at: number, origin: 'point' | 'member'): number {
    this.#origin = origin;
    if (origin === 'point') this.center = pointIn(this.#words, at);
    else if (this.set !== undefined) {
      const score = scoreOf(this.set, latin1(this.#words[at]!));
      if (score === undefined) throw NO_MEMBER;
      this.center = pointOf(score);
    }
    return origin === 'point' ? 2 : 1;
  }

  #readCircle(at: number): number {
    const radius = floatIn(this.#words[at]!, BAD_RADIUS);
    if (radius < 0) throw NEGATIVE_RADIUS;
    this.unit = unitIn(this.#words[at + 1]!);
    const reach = radius * this.unit;
    this.shape = { isBox: false, east: reach, north: reach, reach };
    return 2;
  }

  #readBox(at: number): number {
    const east = floatIn(this.#words[at]!, BAD_WIDTH) / 2;
    const north = floatIn(this.#words[at + 1]!, BAD_HEIGHT) / 2;
    if (east < 0 || north < 0) throw NEGATIVE_BOX;
    const unit = unitIn(this.#words[at + 2]!);
    const reach = Math.sqrt(east * east + north * north) * unit;
    this.unit = unit;
    this.shape = { isBox: true, east: east * unit, north: north * unit, reach };
    return 3;
  }

  #check(form: Form): void {
    if (this.target !== undefined && (this.withDistance || this.withScore || this.withPoint)) {
      const what = form === 'options' ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
      throw refusal(`${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
    }
    if (form === 'options' && (this.#origin === undefined || this.shape === undefined)) {
      const choice = this.#origin === undefined ? 'FROMMEMBER or FROMLONLAT' : 'BYRADIUS and BYBOX';
      throw refusal(`exactly one of ${choice} can be specified for ${latin1(this.#words[0]!)}`);
    }
    if (this.takesAny && !this.#hasCount) throw ANY_WITHOUT_COUNT;
  }

  /** Whether the word at `at` is `option`, and at least `argumentCount` words follow it. */
  #is(at: number, option: string, argumentCount = 0): boolean {
    return at + argumentCount < this.#words.length && isWord(this.#words[at]!, option);
  }
}

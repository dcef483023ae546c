import type { Command } from '../../backend.js';
import { printDouble } from '../../protocol/doubles.js';
import { type Refusal, refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { parseScore } from '../sorted-sets/scores.js';
import { MAX_LATITUDE, MAX_LONGITUDE, type Point } from './points.js';

/* Coordinates and distances in commands and replies. The parsers throw a `Refusal`. */

const BAD_FLOAT = refusal('value is not a valid float');
const BAD_UNIT = refusal('unsupported unit provided. please use M, KM, FT, MI');

const UNITS = Object.entries({ m: 1, km: 1_000, ft: 0.3048, mi: 1_609.34 });

export function floatIn(word: Uint8Array, wrong: Refusal = BAD_FLOAT): number {
  const number = parseScore(word);
  if (Number.isNaN(number)) throw wrong;
  return number;
}

/** Reads `longitude latitude`, from the word `at` on. */
export function pointIn(words: Command, at: number): Point {
  const longitude = floatIn(words[at]!);
  const latitude = floatIn(words[at + 1]!);
  if (Math.abs(longitude) <= MAX_LONGITUDE && Math.abs(latitude) <= MAX_LATITUDE) {
    return { longitude, latitude };
  }
  throw refusal(`invalid longitude,latitude pair ${sixPlaces(longitude)},${sixPlaces(latitude)}`);
}

/** Reads a unit of distance, and returns its length in meters. */
export function unitIn(word: Uint8Array): number {
  for (const [name, meters] of UNITS) if (isWord(word, name)) return meters;
  throw BAD_UNIT;
}

/** Replies with a distance, which has four decimal places. */
export function giveDistance(to: Receiver, distance: number): Replied {
  const digits = `${Math.round(distance * 10_000)}`.padStart(5, '0');
  return to.text(`${digits.slice(0, -4)}.${digits.slice(-4)}`);
}

export function givePoint(to: Receiver, { longitude, latitude }: Point): Replied {
  to.array(2);
  to.double(printDegrees(longitude));
  return to.double(printDegrees(latitude));
}

function printDegrees(degrees: number): string {
  return degrees.toFixed(17).replace(/\.?0+$/, '');
}

/** Formats a number like `%f` in C. */
function sixPlaces(number: number): string {
  if (!Number.isFinite(number)) return printDouble(number);
  return Math.abs(number) < 1e21 ? number.toFixed(6) : `${BigInt(number)}.000000`;
}

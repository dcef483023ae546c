import type { Command, Protocol } from '../../backend.js';
import { printDouble } from '../../protocol/doubles.js';
import { bulkText } from '../../protocol/reply-list.js';
import { isWord } from '../../protocol/words.js';
import type { Refusal } from '../access.js';
import { refusal } from '../arguments.js';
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

/** Returns the meters of a unit. */
export function unitIn(word: Uint8Array): number {
  for (const [name, meters] of UNITS) if (isWord(word, name)) return meters;
  throw BAD_UNIT;
}

/** A distance has four decimal places. */
export function distanceText(distance: number): string {
  const digits = `${Math.round(distance * 10_000)}`.padStart(5, '0');
  return bulkText(`${digits.slice(0, -4)}.${digits.slice(-4)}`);
}

export function pointText({ longitude, latitude }: Point, protocol: Protocol): string {
  return `*2\r\n${coordinateText(longitude, protocol)}${coordinateText(latitude, protocol)}`;
}

function coordinateText(degrees: number, protocol: Protocol): string {
  const text = degrees.toFixed(17).replace(/\.?0+$/, '');
  return protocol === 2 ? bulkText(text) : `,${text}\r\n`;
}

/** As `%f` in C. */
function sixPlaces(number: number): string {
  if (!Number.isFinite(number)) return printDouble(number);
  return Math.abs(number) < 1e21 ? number.toFixed(6) : `${BigInt(number)}.000000`;
}

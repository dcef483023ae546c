/*
 * The score of a point is its geohash: longitude and latitude as 26 bits each, interleaved. So the
 * points in one cell of a coarser grid have a contiguous range of scores. The arithmetic keeps the
 * order of Redis' operations, because clients compare all digits.
 */

/** A position on the earth, in degrees. */
export interface Point {
  readonly longitude: number;
  readonly latitude: number;
}

export const MAX_LONGITUDE = 180;
/** The edge of the Web Mercator map. */
export const MAX_LATITUDE = 85.051_128_78;
/** The bits of a column or a row in the finest grid. */
export const FINEST = 26;
/** In meters. */
export const EARTH_RADIUS = 6_372_797.560_856;
/** One degree in radians. */
export const DEGREE: number = Math.PI / 180;

const BASE_32 = '0123456789bcdefghjkmnpqrstuvwxyz';

/** Returns the column or row of a coordinate from `-max` to `max`, in a grid with so many bits. */
export function slotOf(degrees: number, max: number, bits: number): number {
  return Math.floor(((degrees + max) / (2 * max)) * (1 << bits));
}

/** Returns the least coordinate of a column or row. */
export function edgeOf(slot: number, max: number, bits: number): number {
  return -max + (slot / (1 << bits)) * (2 * max);
}

/** Interleaves the bits of a column and a row, which gives the number of their cell. */
export function interleave(column: number, row: number): number {
  const high = 2 * spread(column >>> 16) + spread(row >>> 16);
  return high * 2 ** 32 + (2 * spread(column & 0xffff) + spread(row & 0xffff));
}

export function scoreOfPoint(
  { longitude, latitude }: Point,
  maxLatitude: number = MAX_LATITUDE,
): number {
  const column = slotOf(longitude, MAX_LONGITUDE, FINEST);
  return interleave(column, slotOf(latitude, maxLatitude, FINEST));
}

/** Returns the middle of the finest cell with this score. */
export function pointOf(score: number): Point {
  const high = Math.floor(Math.trunc(score) / 2 ** 32) | 0;
  const low = score | 0;
  return {
    longitude: middleOf(gather(high >>> 1) * 0x1_0000 + gather(low >>> 1), MAX_LONGITUDE),
    latitude: middleOf(gather(high) * 0x1_0000 + gather(low), MAX_LATITUDE),
  };
}

/** Returns the standard geohash text, which covers latitudes up to the poles. Redis appends a 0. */
export function geohashOf(point: Point): string {
  const score = scoreOfPoint(point, 90);
  let text = '';
  for (let shift = 2 * FINEST - 5; shift > 0; shift -= 5) {
    text += BASE_32[Math.floor(score / 2 ** shift) % 32];
  }
  return `${text}0`;
}

/** Returns the meters between two latitudes. */
export function metersNorth(from: number, to: number): number {
  return EARTH_RADIUS * Math.abs(to * DEGREE - from * DEGREE);
}

/** Returns the distance between two points, by the haversine formula. */
export function metersBetween(from: Point, to: Point): number {
  const east = Math.sin((to.longitude * DEGREE - from.longitude * DEGREE) / 2);
  if (east === 0) return metersNorth(from.latitude, to.latitude);
  const north = Math.sin((to.latitude * DEGREE - from.latitude * DEGREE) / 2);
  const narrowing = Math.cos(from.latitude * DEGREE) * Math.cos(to.latitude * DEGREE);
  const haversine = Math.min(north * north + narrowing * east * east, 1);
  return 2 * EARTH_RADIUS * Math.asin(Math.sqrt(haversine));
}

function middleOf(slot: number, max: number): number {
  return Math.min((edgeOf(slot, max, FINEST) + edgeOf(slot + 1, max, FINEST)) / 2, max);
}

/** Spreads 16 bits over the even bit positions of a 32-bit word. */
function spread(half: number): number {
  let bits = (half | (half << 8)) & 0x00ff_00ff;
  bits = (bits | (bits << 4)) & 0x0f0f_0f0f;
  bits = (bits | (bits << 2)) & 0x3333_3333;
  return (bits | (bits << 1)) & 0x5555_5555;
}

/** The reverse of `spread`. */
function gather(word: number): number {
  let bits = word & 0x5555_5555;
  bits = (bits | (bits >> 1)) & 0x3333_3333;
  bits = (bits | (bits >> 2)) & 0x0f0f_0f0f;
  bits = (bits | (bits >> 4)) & 0x00ff_00ff;
  return (bits | (bits >> 8)) & 0xffff;
}

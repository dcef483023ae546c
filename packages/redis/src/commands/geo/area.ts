import {
  DEGREE,
  EARTH_RADIUS,
  edgeOf,
  FINEST,
  interleave,
  MAX_LATITUDE,
  MAX_LONGITUDE,
  metersBetween,
  metersNorth,
  type Point,
  slotOf,
} from './points.js';

/** The area of a search: a circle or a box. Its sizes are in meters from the center. */
export interface Shape {
  readonly isBox: boolean;
  readonly east: number;
  readonly north: number;
  /** The distance from the center to the farthest point of the shape. */
  readonly reach: number;
}

/** A cell of the geohash grid. Its points have the scores from `from` to `to`, exclusive. */
export interface Cell {
  readonly from: number;
  readonly to: number;
}

/** Half the width of the Web Mercator map, in meters. */
const HALF_MAP = 20_037_726.37;
/**
 * The center cell and its neighbours, as offsets east and north. An unsorted reply of Redis visits
 * them in this order.
 */
const AROUND = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

/**
 * Returns the distance of a point from the center in meters, or undefined if it is outside the
 * shape.
 */
export function distanceWithin(center: Point, shape: Shape, point: Point): number | undefined {
  const north = metersNorth(point.latitude, center.latitude);
  if (shape.isBox) {
    const beside = { longitude: center.longitude, latitude: point.latitude };
    if (north > shape.north || metersBetween(point, beside) > shape.east) return undefined;
    return metersBetween(center, point);
  }
  // This check avoids the trigonometry for far points. One meter covers any rounding error.
  if (north > shape.reach + 1) return undefined;
  const meters = metersBetween(center, point);
  return meters > shape.reach ? undefined : meters;
}

/** Returns up to nine cells that cover a shape. They are those that Redis reads. */
export function cellsOf({ longitude, latitude }: Point, shape: Shape): Cell[] {
  const height = shape.north / EARTH_RADIUS / DEGREE;
  const nearestToPole = latitude < 0 ? latitude - height : latitude + height;
  const width = shape.east / EARTH_RADIUS / Math.cos(nearestToPole * DEGREE) / DEGREE;
  const gridOf = (bits: number): readonly [Axis, Axis] => [
    new Axis(longitude, width, MAX_LONGITUDE, bits),
    new Axis(latitude, height, MAX_LATITUDE, bits),
  ];
  let bits = bitsFor(shape.reach, latitude);
  if (bits > 1 && !gridOf(bits).every((axis) => axis.isCovered)) bits--;
  const [columns, rows] = gridOf(bits);
  const size = 4 ** (FINEST - bits);
  const cells: Cell[] = [];
  for (const [east, north] of AROUND) {
    if (bits > 1 && !(columns.reaches(east) && rows.reaches(north))) continue;
    const from = interleave(columns.slotAt(east), rows.slotAt(north)) * size;
    if (!cells.some((cell) => cell.from === from)) cells.push({ from, to: from + size });
  }
  return cells;
}

/**
 * Returns the bits per coordinate of a grid whose cells are larger than `reach`. Cells get narrower
 * towards the poles, so a coarser grid is needed there.
 */
function bitsFor(reach: number, latitude: number): number {
  if (reach === 0) return FINEST;
  let bits = -1;
  for (let meters = reach; meters < HALF_MAP; meters *= 2) bits++;
  if (Math.abs(latitude) > 66) bits--;
  if (Math.abs(latitude) > 80) bits--;
  return Math.min(Math.max(bits, 1), FINEST);
}

/**
 * One axis of the grid around a shape that extends `extent` degrees to each side of its center. A
 * slot is a column or a row.
 */
class Axis {
  readonly #least: number;
  readonly #most: number;
  readonly #max: number;
  readonly #bits: number;
  readonly #slot: number;

  constructor(center: number, extent: number, max: number, bits: number) {
    this.#least = center - extent;
    this.#most = center + extent;
    this.#max = max;
    this.#bits = bits;
    this.#slot = slotOf(center, max, bits);
  }

  /** Whether the center slot and its two neighbours cover the shape. */
  get isCovered(): boolean {
    const [start, end] = [this.#edge(this.slotAt(-1)), this.#edge(this.slotAt(1) + 1)];
    return !(start > this.#least || end < this.#most);
  }

  /** Returns the slot that is `step` slots from the center. The map wraps around. */
  slotAt(step: number): number {
    return step === 0 ? this.#slot : (this.#slot + step) & ((1 << this.#bits) - 1);
  }

  reaches(step: number): boolean {
    if (step < 0) return !(this.#edge(this.#slot) < this.#least);
    return step === 0 || !(this.#edge(this.#slot + 1) > this.#most);
  }

  #edge(slot: number): number {
    return edgeOf(slot, this.#max, this.#bits);
  }
}

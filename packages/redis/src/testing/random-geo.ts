import type { Dice } from '@dle/common/testing';
import { key, type RandomCommands, several, some, type Words } from './random-commands.js';

/**
 * The places around which points are drawn: a town, the equator, the date line, and both edges of
 * the map.
 */
const CENTERS = [
  [13.4, 52.5],
  [0, 0],
  [179.99, -17],
  [-70, 85.05],
  [100, -82],
] as const;
const WRONG = ['x', '', '-1', '181', '86', 'inf', '1e30'];

function point(dice: Dice): Words {
  const spread = 10 ** dice.between(-3, 2);
  const near = (center: number, max: number): string => {
    const degrees = center + (spread * dice.between(-1e6, 1e6)) / 1e6;
    return (Math.abs(degrees) > max ? (degrees % max) - Math.sign(degrees) * max : degrees).toFixed(
      9,
    );
  };
  const [longitude, latitude] = dice.pick(CENTERS);
  return [near(longitude, 180), near(latitude, 85.051)];
}

function member(dice: Dice): string {
  return `place:${dice.magnitude(200)}`;
}

function members(dice: Dice): Words {
  return Array.from({ length: dice.below(4) }, () => member(dice));
}

function size(dice: Dice): string {
  return dice.chance(0.97) ? `${(dice.magnitude(400_000) - 1) / 10}` : dice.pick(WRONG);
}

function unit(dice: Dice): string {
  return dice.chance(0.98) ? dice.pick(['m', 'km', 'km', 'KM', 'mi', 'ft']) : 'yd';
}

function order(dice: Dice): Words {
  const count = ['COUNT', `${dice.between(0, 30)}`, ...some(dice, ['ANY'])];
  return some(dice, ['ASC'], ['DESC'], count);
}

function details(dice: Dice): Words {
  return some(dice, ['WITHDIST'], ['withcoord'], ['WITHHASH']);
}

function area(dice: Dice): Words {
  const center = (): Words =>
    dice.chance(0.7) ? ['FROMLONLAT', ...point(dice)] : ['FROMMEMBER', member(dice)];
  const shape = (): Words =>
    dice.pick([
      ['BYRADIUS', size(dice), unit(dice)],
      ['BYBOX', size(dice), size(dice), unit(dice)],
    ]);
  if (dice.chance(0.9)) return [...center(), ...shape()];
  return Array.from({ length: 3 }, () => dice.pick([center, shape, () => ['ANY']])()).flat();
}

function radius(dice: Dice, suffix: string): Words {
  const [name, center] = dice.chance(0.7) ? ['', point(dice)] : ['BYMEMBER', [member(dice)]];
  return [
    `GEORADIUS${name}${suffix}`,
    key(dice),
    ...center,
    size(dice),
    unit(dice),
    ...order(dice),
  ];
}

function additions(dice: Dice): Words {
  const flags = dice.chance(0.3) ? some(dice, ['NX'], ['XX'], ['CH'], ['ch']) : [];
  return [...flags, ...several(dice, () => [...point(dice), member(dice)])];
}

/**
 * The geo commands. The last digit of a stored distance depends on the machine's sine function, so
 * only the ranks of such members are compared.
 */
export const GEO_COMMANDS: RandomCommands = [
  [25, (dice) => ['GEOADD', key(dice), ...additions(dice)]],
  [1, (dice) => ['GEOADD', key(dice), dice.pick(WRONG), dice.pick(WRONG), 'wrong']],
  [1, (dice) => ['GEOADD', 'edge', dice.pick(['180', '-180']), '85.05112878', 'edge']],
  [1, (dice) => ['ZADD', 'edge', dice.pick(['0', '-5', '2.5', '1e17']), 'edge']],
  [2, (dice) => [dice.pick(['GEOPOS', 'GEOHASH']), 'edge', 'edge']],
  [8, (dice) => [dice.pick(['GEOPOS', 'GEOHASH']), key(dice), ...members(dice)]],
  [6, (dice) => ['GEODIST', key(dice), member(dice), member(dice), ...some(dice, [unit(dice)])]],
  [25, (dice) => ['GEOSEARCH', key(dice), ...area(dice), ...order(dice), ...details(dice)]],
  [15, (dice) => [...radius(dice, dice.pick(['', '_RO'])), ...details(dice)]],
  [2, (dice) => [...radius(dice, ''), 'STORE', key(dice), ...some(dice, details(dice))]],
  [1, (dice) => [...radius(dice, dice.pick(['', '_RO'])), 'STOREDIST', 'distances']],
  [2, (dice) => ['GEOSEARCHSTORE', key(dice), key(dice), ...area(dice), ...order(dice)]],
  [2, (dice) => ['GEOSEARCHSTORE', 'distances', key(dice), ...area(dice), 'STOREDIST']],
  [3, () => ['ZRANGE', 'distances', '0', '-1']],
  [4, (dice) => ['ZRANGE', key(dice), '0', '-1', 'WITHSCORES']],
];

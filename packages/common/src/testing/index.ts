export { Dice } from './dice.js';
export { ManualClock } from './manual-clock.js';

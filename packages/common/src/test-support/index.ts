/** For the tests of other packages. This folder is not published. */

export { turns } from '../testing/manual-clock.js';
export { refusingAddress } from './refusing-address.js';
export { coveringSeeds, rounds, testSeeds } from './seeds.js';
export { temporaryFolder } from './temporary-folder.js';

/** For the tests of other packages. This folder is not published. */

export { IndexComparison } from './index-comparison.js';
export { overrideVfs, withFlush } from './override-vfs.js';

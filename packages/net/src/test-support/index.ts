/** For the tests of other packages. This folder is not published. */

export { callerOf } from './caller-of.js';

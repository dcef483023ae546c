/** The data that the console gets from a node. It may change in any release. */

export type * from './views.js';

/** The files of the console, and the types of the data that it gets from a node. */
export { type Asset, findAsset } from './assets.js';
export type * from './views.js';

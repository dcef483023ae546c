export { type Asset, findAsset } from './assets.js';

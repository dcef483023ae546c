/** The part of the package that is loaded when an application starts a node or a backup. */
export { createNode, DleError, DleNode } from '@dle/server';
export { startHolder } from '@dle/server/internal';
export { backUp } from './backup/back-up.js';

/** The part of the package that is loaded when an application starts its first node. */
export { createNode, DleError, DleNode } from '@dle/server';
export { startHolder } from '@dle/server/internal';

export { DleError, type DleErrorCode, isDleError } from '@dle/common';
export { createNode, DleNode } from './node/node.js';
export type { NodeComponents, NodeOptions } from './node/options.js';
export type { Member } from './shared/member.js';

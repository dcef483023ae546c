export { DleError, type DleErrorCode, isDleError } from '@dle/common';
export type { Member } from './base/shared/member.js';
export { createNode, DleNode } from './node/node.js';
export type { NodeComponents, NodeOptions } from './node/options.js';

/**
 * An entry point of its own, because it has types of Node. The types of `dle` include those of
 * `/internal`, and must compile without these.
 */
export { DirectoryNode, type Won } from './directory-node.js';
export { type Hold, SharedDirectory } from './shared-directory.js';
export type { FolderListener, SharedFolder } from './shared-folder.js';
export { SystemFolder } from './system-folder.js';

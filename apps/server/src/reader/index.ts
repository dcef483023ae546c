/** What a process needs to read the files of a node. It loads little else of the server. */
export { openFiles } from './file-reader.js';

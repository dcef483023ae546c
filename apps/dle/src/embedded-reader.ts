/** The part of the package that is loaded when a process reads the files of a directory. */
export { DleError } from '@dle/common';
export { openFiles } from '@dle/server/internal/reader';

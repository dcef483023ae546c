/**
 * Tools for the command lines of the programs in this repository. They may change in any release.
 */

export { commandLine } from './command-line.js';
export { reportDropped } from './dropped-options.js';
export { type DumpFlags, dumpFlags, dumpRecords } from './dump-flags.js';
export {
  complain,
  EXIT_FAILED,
  EXIT_NOT_MET,
  EXIT_USAGE,
  failureLine,
  failureOf,
  reportFailure,
  UsageError,
} from './failure.js';
export { parseFlags, wholeNumber } from './flags.js';
export { GZIP_ENDING, unpacked, withGzip } from './gzip.js';
export {
  type Input,
  isStandardInput,
  openInput,
  readValue,
  readWholeText,
  STANDARD_INPUT,
} from './input.js';
export {
  describeStored,
  LOAD_FLAGS,
  type LoadFlags,
  readOptionsOf,
} from './load-flags.js';
export { describeProgress, showProgress } from './load-progress.js';
export { listOption, operand, switchOption, textOption } from './options.js';
export { isFile, openOutput, print } from './output.js';
export { linkedPath, type Target } from './output-file.js';
export { runProgram } from './program.js';
export { bytesToJson, jsonlWriter } from './records/json.js';
export { type ReadOptions, readRecords } from './records/read-records.js';
export type { FileRecord } from './records/record-format.js';
export { tsvWriter } from './records/tsv.js';
export { variableIn, withoutQuotes } from './variable.js';
export {
  markOperands,
  unmarkArguments,
  WORDS_AS_THEY_STAND,
  wordsBehind,
} from './words.js';

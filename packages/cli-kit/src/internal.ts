/** Tools for the other packages of this repository. They may change in any release. */

export { dumpFlags } from './dump-flags.js';
export {
  complain,
  EXIT_FAILED,
  EXIT_NOT_MET,
  EXIT_USAGE,
  failureLine,
  failureOf,
} from './failure.js';
export { parseFlags, wholeNumber } from './flags.js';
export { GZIP_ENDING } from './gzip.js';
export { isStandardInput, readValue, readWholeText, STANDARD_INPUT } from './input.js';
export { describeStored, LOAD_FLAGS, type LoadFlags, readOptionsOf } from './load-flags.js';
export { describeProgress } from './load-progress.js';
export { operand, switchOption, textOption } from './options.js';
export { isFile, print } from './output.js';
export { bytesToJson, jsonlWriter } from './records/json.js';
export { tsvWriter } from './records/tsv.js';
export { wordsBehind } from './words.js';

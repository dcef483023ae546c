/** Tools for the other packages of this repository. They may change in any release. */

export * from './index.js';
export { stringOf } from './library/base.js';
export { joinStrings, SLICE, touch } from './runtime/budget.js';
export { protectedCall } from './runtime/call.js';
export { formatNumber, toInteger, toNumber, toText } from './runtime/numbers.js';
export { find, untilZero } from './runtime/text.js';
export { NO_VALUES } from './runtime/values.js';

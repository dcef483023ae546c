/** The exports for the package `dle`, which adds its own commands. */
export {
  type ClusterArguments,
  type FurtherCommand,
  type Places,
  withClient,
  withoutClusterOptions,
} from './cluster-options.js';
export { credentialsOf } from './credentials.js';
export { interruptible } from './interruption.js';
export { run } from './run.js';

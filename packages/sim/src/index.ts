export { Coverage, type SimEvent } from './checks/coverage.js';
export { HOST, VirtualDirectory, VirtualFolder } from './holders/virtual-directory.js';
export type { FailureReport, SeedReport } from './seed-report.js';
export { runSeed } from './seed-report.js';
export {
  SimulationFailure,
  type SimulationOptions,
  type SimulationResult,
  simulate,
} from './simulation.js';

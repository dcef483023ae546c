export { Dice } from '@dle/common/testing';
export { InvariantViolation } from './check.js';
export { type ClockUnderTest, clockComplianceSuite } from './clock-compliance-suite.js';
export { Coverage, type RareEvent } from './coverage.js';
export { logComplianceSuite } from './log-compliance-suite.js';
export {
  type FaultyLogUnderTest,
  logFaultsComplianceSuite,
} from './log-faults-compliance-suite.js';
export type { LogUnderTest } from './opened-log.js';
export {
  SimulationFailure,
  type SimulationOptions,
  type SimulationResult,
  simulate,
} from './simulation.js';
export {
  type StateMachineUnderTest,
  stateMachineComplianceSuite,
} from './state-machine-compliance-suite.js';
export { TestBatch, type TestEntry } from './test-entry.js';
export { type DurableState, TestLog } from './test-log.js';
export { type TestEnvironment, TestNode } from './test-node.js';
export {
  type FaultyTransportUnderTest,
  type TransportEnd,
  type TransportUnderTest,
  transportComplianceSuite,
  transportFaultsComplianceSuite,
} from './transport-compliance-suite.js';

export { FaultProxy, type FaultProxyOptions } from './fault-proxy.js';
export type { FaultRules } from './one-way.js';

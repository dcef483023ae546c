export { isolated } from './isolation.js';
export { limitedBandwidth } from './network/bandwidth.js';
export { drawNetworkPlan, type NetworkPlan } from './network/network-plan.js';
export {
  addressOf,
  CALM_LATENCY_MS,
  type HoldRule,
  VirtualNetwork,
} from './network/virtual-network.js';
export type { VirtualSocket } from './network/virtual-socket.js';
export { Life } from './time/life.js';
export { type Actor, VirtualTime, WORLD } from './time/virtual-time.js';
export { type VirtualProcess, World } from './world.js';

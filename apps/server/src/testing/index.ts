export { type CertificateOptions, Certificates } from './certificates.js';
export { audit } from './history/audit.js';
export { History, type Intent, type Operation, type Outcome } from './history/history.js';
export { nameOfPayload, payloadOf } from './history/payload.js';
export { ProcessCluster, type ProcessClusterOptions } from './process-cluster.js';
export { ServerProcess, type ServerProcessOptions } from './server-process.js';

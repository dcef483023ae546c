export type { Acceptor } from './acceptor.js';
export { type Address, formatAddress, parseAddress } from './address.js';
export { Admission, type AdmissionComponents, type AdmissionOptions } from './admission.js';
export type { Backoff } from './backoff.js';
export { certificateProblem } from './connect-error.js';
export type { ConnectOptions } from './connect-waiters.js';
export {
  DeferredAnswer,
  /** @deprecated Use `DeferredAnswer`. */
  DeferredAnswer as Later,
} from './deferred-answer.js';
export { FairTurns } from './fair-turns.js';
export { commonProtocol } from './greeting.js';
export {
  MAX_CLIENT_BODY_BYTES,
  MAX_CONTROL_BYTES,
  MAX_HELLO_BYTES,
  MAX_MEMBER_BODY_BYTES,
  PROTOCOL_RANGE,
} from './limits.js';
export { listenError } from './listen-error.js';
export type { Admitted, Listener, PortStats, RefusalReason, Served, Verdict } from './listener.js';
export { openSocket } from './open-socket.js';
export { type RequestOptions, Rpc, type RpcHandler } from './rpc.js';
export type { MemoryAccount, MemoryHolder, SharedMemory } from './shared-memory.js';
export {
  type Arrivals,
  idleSockets,
  type Listening,
  nodeSockets,
  type Socket,
  type SocketEvents,
  type Sockets,
} from './sockets.js';
export { TcpClient, type TcpClientComponents, type TcpClientOptions } from './tcp-client.js';
export {
  TcpServer,
  type TcpServerComponents,
  type TcpServerOptions,
  type TcpServerStats,
} from './tcp-server.js';
export {
  mismatchOf,
  type PeerCertificate,
  type PeerTls,
  TlsSockets,
  tlsOf,
} from './tls.js';
export {
  type Answer,
  type Control,
  EMPTY_CONTROL,
  type Hello,
  type NodeTlsMaterial,
  type RawParts,
  type Reply,
  type TlsMaterial,
  type Waiter,
  type Welcome,
} from './types.js';

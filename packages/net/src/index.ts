export {
  Admission,
  type AdmissionComponents,
  type AdmissionOptions,
} from './admission/admission.js';
export type {
  Admitted,
  Listener,
  PortStats,
  RefusalReason,
  Served,
  Verdict,
} from './admission/listener.js';
export type { MemberMessage } from './members/lanes.js';
export {
  type Contact,
  MemberTransport,
  type MemberTransportComponents,
  type MemberTransportOptions,
} from './members/member-transport.js';
export { DeferredAnswer } from './rpc/deferred-answer.js';
export { FairTurns } from './rpc/fair-turns.js';
export { type RequestOptions, Rpc, type RpcHandler } from './rpc/rpc.js';
export { type Address, formatAddress, parseAddress } from './sockets/address.js';
export {
  type Arrivals,
  type Listening,
  nodeSockets,
  type Socket,
  type SocketEvents,
  type Sockets,
} from './sockets/sockets.js';
export type { Acceptor } from './tcp/acceptor.js';
export type { Backoff } from './tcp/backoff.js';
export type { ConnectOptions } from './tcp/connect-waiters.js';
export { TcpClient, type TcpClientComponents, type TcpClientOptions } from './tcp/tcp-client.js';
export {
  TcpServer,
  type TcpServerComponents,
  type TcpServerOptions,
  type TcpServerStats,
} from './tcp/tcp-server.js';
export type { PeerCertificate, PeerTls } from './tls/tls.js';
export { commonProtocol } from './wire/greeting.js';
export { PROTOCOL_RANGE } from './wire/limits.js';
export type { MemoryAccount, MemoryHolder, SharedMemory } from './wire/shared-memory.js';
export type {
  Answer,
  Control,
  Hello,
  NodeTlsMaterial,
  RawParts,
  Reply,
  TlsMaterial,
  Waiter,
  Welcome,
} from './wire/types.js';

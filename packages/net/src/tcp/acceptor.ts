import type { Verdict } from '../admission/listener.js';
import type { Rpc, RpcHandler } from '../rpc/rpc.js';
import type { PeerTls } from '../tls/tls.js';
import type { Hello, Welcome } from '../wire/types.js';

/** Accepts or refuses connections. */
export interface Acceptor {
  /**
   * Checks a hello, whose format and protocol version are already valid. To refuse the connection,
   * it throws a DleError, whose code and message are logged and sent to the peer. `tls` is
   * undefined if the connection is not encrypted.
   */
  hello(hello: Hello, remote: string, tls?: PeerTls): Welcome;
  /** Returns the handler for a new connection. Called before anything is handled. */
  accepted(rpc: Rpc): RpcHandler;
  /**
   * Called for each accepted connection when the timeout for its hello ends, and again at that
   * interval until the result is true. If it is false and no request has come in the interval, the
   * connection is closed with DLE_UNAUTHENTICATED. It must not reject. Default: true.
   */
  isAuthenticated?(hello: Hello): Verdict | Promise<Verdict>;
}

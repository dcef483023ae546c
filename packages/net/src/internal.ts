/**
 * Tools for the other packages of this repository. They may change in any release. Their types need
 * `@types/node`, which the types of the public API do without.
 */

export { maxDescriptors } from './admission/max-connections.js';
export { checkEnds, laneOf, laneTiming, newestFrom, sendOrDrop } from './members/lanes.js';
export { rawLength } from './rpc/rpc.js';
export { DIRECTORY_ADDRESS, isAddress } from './sockets/address.js';
export { certificateProblem } from './sockets/connect-error.js';
export { withDirectIo } from './sockets/direct-io.js';
export { canonicalHost, isLoopback, isWildcard } from './sockets/hosts.js';
export { listenError } from './sockets/listen-error.js';
export { memorySockets } from './sockets/memory-sockets.js';
export { openSocket } from './sockets/open-socket.js';
export { onPiece } from './sockets/short-writes.js';
export { idleSockets } from './sockets/sockets.js';
export { certificatesIn, chainOf, textIn } from './tls/pem.js';
export { mismatchOf, TlsSockets } from './tls/tls.js';
export { encodeControl } from './wire/control.js';
export { FRAME_HEADER_BYTES, FrameKind, viewed, writeFrameHeader } from './wire/frame.js';
export { FrameParser } from './wire/frame-parser.js';
export { allowForcedCollections } from './wire/garbage-limit.js';
export { DEFAULT_MAX_SHARED_BYTES } from './wire/limits.js';
export { EMPTY_CONTROL } from './wire/types.js';

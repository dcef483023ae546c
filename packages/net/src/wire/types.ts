import type { DleError, StoredBytes } from '@dle/common';

/** The first frame on a connection. The side that opened the connection sends it. */
export interface Hello {
  /** The lowest and the highest protocol version that the sender supports. */
  readonly protocol: readonly [number, number];
  /** Determines the limits of the connection: see `limits.ts`. */
  readonly role: 'client' | 'member';
  /** The purpose of the connection. Only the acceptor interprets it. */
  readonly lane: string;
  /** The cluster of a member. Undefined if it belongs to none. */
  readonly cluster?: string;
  /** The node id of a member. */
  readonly node?: number;
  /** The id of the data directory of a member. */
  readonly instance?: string;
  /** The id of the node that the sender expects to reach, if it knows the id. */
  readonly target?: number;
  /** The feature level of the sender. Only the acceptor interprets it. */
  readonly level?: number;
  /** The access token of a client. */
  readonly token?: string;
}

/** The answer to a hello: the chosen protocol version and the identity of the node. */
export interface Welcome {
  readonly protocol: number;
  readonly node: number;
  readonly instance: string;
  readonly cluster?: string;
  /** The feature level of the node, as in the hello of a member. */
  readonly level?: number;
  /** For a client: the addresses of other members, which know whether this node is busy. */
  readonly others?: readonly string[];
  /** For a client: the era for the order marks of its writes, or 0. Undefined: it must send none. */
  readonly era?: number;
}

/**
 * The structured part of a message, encoded as msgpack: strings, numbers, booleans, null, bytes,
 * and arrays and string-keyed maps of these. The limit is 1 MiB encoded.
 *
 * Integers up to 2^53 - 1 keep their value and type. Properties that are `undefined` are left out.
 * In a response, the property `error` is reserved: it says that the request failed.
 */
export type Control = Readonly<Record<string, unknown>>;

/**
 * An empty control part, which takes no bytes and is never encoded. For messages with only a raw
 * part.
 */
export const EMPTY_CONTROL: Control = Object.freeze({});

/**
 * Bytes that are sent unchanged. Large parts are not copied. The parts of a request must not change
 * until it is answered or the connection is closed, even if the request was aborted. The parts of a
 * message or an answer must never change.
 */
export type RawParts = Uint8Array | readonly Uint8Array[];

/** The response to a request. The receiver owns `raw`. */
export interface Reply {
  readonly control: Control;
  readonly raw: StoredBytes;
}

/** Receives the response to a request. Exactly one of the two methods is called, once. */
export interface Waiter {
  succeed(reply: Reply): void;
  fail(error: DleError): void;
}

/** The answer of a request handler. */
export interface Answer {
  readonly control: Control;
  readonly raw?: RawParts;
  /**
   * Called if the answer cannot be queued. It undoes the effect of the request, so that the caller
   * can retry. Without `undo`, the caller learns that the request may have taken effect.
   */
  readonly undo?: () => void;
}

/** Certificates and keys in PEM format. */
export interface TlsMaterial {
  /** The certificate of this side, and its intermediate certificates. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /** The trusted authorities. Default: those of Node. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
}

/** The certificates and keys of a node, which also accepts connections. */
export interface NodeTlsMaterial extends TlsMaterial {
  /** Further authorities, only for accepted connections. */
  readonly clientCa?: readonly string[] | undefined;
}

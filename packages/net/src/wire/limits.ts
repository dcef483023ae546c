import { memoryScale } from '@dle/common/internal';

/**
 * The lowest and the highest protocol version of this package, for the hello. The welcome selects
 * one version.
 */
export const PROTOCOL_RANGE: readonly [number, number] = [1, 1];

/**
 * The longest control part of a frame, in bytes. Larger data belongs into the raw part, which is
 * not decoded.
 */
export const MAX_CONTROL_BYTES: number = 1024 * 1024;

/**
 * The longest body before the hello is accepted, in bytes, because the other side is not yet
 * trusted.
 */
export const MAX_HELLO_BYTES: number = 64 * 1024;

/**
 * The longest body on a client connection in either direction, in bytes: twice the largest value.
 */
export const MAX_CLIENT_BODY_BYTES: number = 16 * 1024 * 1024;

/** The longest body between members in either direction, in bytes: the largest log entry. */
export const MAX_MEMBER_BODY_BYTES: number = 64 * 1024 * 1024;

/**
 * Default limit for the bytes that one connection has queued for sending: two of the largest client
 * frames.
 */
export const DEFAULT_MAX_QUEUED_BYTES: number = 32 * 1024 * 1024;

/**
 * Default limit for the memory of all client connections of a server, in bytes: 32 of the largest
 * values. The first answer of a connection may use the same amount again.
 */
export const DEFAULT_MAX_SHARED_BYTES: number = memoryScale.ofBuffers(256 * 1024 * 1024);

/**
 * Default limit for the bytes of unanswered requests on one connection. Above it, no more requests
 * are read.
 */
export const DEFAULT_MAX_HANDLING_BYTES: number = 16 * 1024 * 1024;

/**
 * Default interval of the keep-alive, in milliseconds. A dead peer is detected within three
 * intervals.
 */
export const DEFAULT_KEEPALIVE_MS = 5_000;

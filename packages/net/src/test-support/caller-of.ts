import { FrameParser } from '../wire/frame-parser.js';
import { readHello } from '../wire/greeting.js';
import { MAX_HELLO_BYTES } from '../wire/limits.js';

/**
 * Identifies the sender of a hello for a FaultProxy. Returns `client`, the node id of a member in
 * decimal digits, or `stranger` if the bytes are not a hello. Returns undefined if the hello is
 * incomplete.
 */
export function callerOf(bytes: Uint8Array): string | undefined {
  try {
    const frames = new FrameParser(MAX_HELLO_BYTES);
    frames.push(bytes);
    if (!frames.next()) return undefined;
    const { role, node } = readHello(frames.control());
    return role === 'client' ? 'client' : `${node ?? 'stranger'}`;
  } catch {
    return 'stranger';
  }
}

import { comparedWatch as onAnyClock } from '@dle/client/testing';
import { world } from '@dle/virtual/testing';

/** A watch that is compared with the keys of the cluster when it ends, on virtual time. */
export const comparedWatch: typeof onAnyClock = (source, range, options) =>
  onAnyClock(source, range, { clock: world.clock, ...options });

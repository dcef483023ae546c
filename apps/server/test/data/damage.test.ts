import { DleError } from '@dle/common';
import { describe, expect, it } from 'vitest';
import { isDamage, isDiskFailure } from '../../src/cluster/data/damage.js';

function failed(operation: string, system: string): DleError {
  const cause = Object.assign(new Error(system), { code: system });
  return new DleError('DLE_IO', `${operation} /file: ${system}`, { cause, details: { operation } });
}

describe('damage', () => {
  it('is an error while reading existing data', () => {
    for (const operation of ['open', 'size', 'identify', 'read', 'list']) {
      expect(isDamage(failed(operation, 'EIO'))).toBe(true);
      expect(isDamage(failed(operation, 'ENOENT'))).toBe(true);
      expect(isDamage(failed(operation, 'EMFILE'))).toBe(false);
    }
    expect(isDamage(new DleError('DLE_CORRUPT', 'a wrong checksum'))).toBe(true);
  });

  it('is not an error while writing, or of an unknown operation', () => {
    for (const operation of ['write', 'allocate', 'flush', 'create', 'rename', 'unlink', '']) {
      for (const system of ['EIO', 'ENOENT']) {
        expect(isDamage(failed(operation, system))).toBe(false);
        expect(isDiskFailure(failed(operation, system))).toBe(true);
      }
    }
    expect(isDamage(new DleError('DLE_IO', 'read'))).toBe(false);
  });

  it('is neither a full disk nor a bug', () => {
    expect(isDiskFailure(failed('read', 'EIO'))).toBe(false);
    expect(isDiskFailure(new DleError('DLE_DISK_FULL', 'no room'))).toBe(true);
    expect(isDiskFailure(new DleError('DLE_STORAGE_POISONED', 'no more'))).toBe(true);
    expect(isDiskFailure(new DleError('DLE_INTERNAL', 'a bug'))).toBe(false);
  });
});

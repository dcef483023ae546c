import { DleError } from '@dle/common';
import { describe, expect, it } from 'vitest';
import { failureLine } from '../src/failure.js';
import { UsageError } from '../src/index.js';
import { markOperands, unmarkArguments } from '../src/words.js';

describe('words of a command line', () => {
  it('a single dash and all words after -- are operands', () => {
    const sheltered = markOperands(['put', '-', '--json', '--', '--key', '-', '--']);
    expect(sheltered.map((word) => word.startsWith('-'))).toEqual(
      Array(6).fill(false).with(2, true),
    );
    const parsed = { _: sheltered, key: sheltered[3], json: true };
    unmarkArguments(parsed);
    expect(parsed).toMatchObject({ key: '--key', json: true });
  });
});

describe('the message about a failure', () => {
  it('is one line with the code and what to do', () => {
    const refused = new DleError('DLE_DISK_FULL', 'no room\nat all');
    const advice = { DLE_DISK_FULL: 'make some' } as const;
    expect(failureLine('dle', refused, advice)).toBe('DLE_DISK_FULL: no room at all; make some');
    expect(failureLine('dle', refused)).toBe('DLE_DISK_FULL: no room at all');
    expect(failureLine('dle', new UsageError('what?'))).toBe('what?; see "dle --help"');
    const system = Object.assign(new Error('ENOENT'), { syscall: 'open' });
    expect(failureLine('dle', system)).toBe('DLE_IO: ENOENT');
    expect(failureLine('dle', new Error('oops'))).toMatch(/^DLE_INTERNAL: /);
  });
});

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { nativeBinding } from '../../src/native/native.js';

const native = nativeBinding();

it.runIf(native)('the boot clock of the addon keeps pace with the monotonic clock', async () => {
  const read = () => [performance.now(), native!.bootTime(), performance.now()] as const;
  const first = read();
  await sleep(50);
  const second = read();
  expect(second[1] - first[1]).toBeGreaterThan(second[0] - first[2] - 1);
  expect(second[1] - first[1]).toBeLessThan(second[2] - first[0] + 1);
});

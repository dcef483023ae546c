import { nodeSockets } from '@dle/net';
import { describe, expect, it } from 'vitest';
import { isolated } from '../src/isolation.js';

describe('isolated code', () => {
  it.each<[string, () => unknown]>([
    ['setTimeout', () => setTimeout(() => {}, 1)],
    ['setImmediate', () => setImmediate(() => {})],
    ['now', () => performance.now()],
    ['now', () => Date.now()],
    ['random', () => Math.random()],
    ['connect', () => nodeSockets.connect({ host: '127.0.0.1', port: 1 })],
  ])('cannot use the real %s, even if it catches the error', async (name, reach) => {
    const message = `the real ${name}`;
    await expect(isolated(async () => void reach())).rejects.toThrow(message);
    const caught = async (): Promise<void> => {
      try {
        reach();
      } catch {}
    };
    await expect(isolated(caught)).rejects.toThrow(message);
  });

  it('can use an interval only to keep the process alive', async () => {
    const held = async (): Promise<NodeJS.Timeout> => setInterval(() => {}, 2 ** 30);
    clearInterval(await isolated(held));
    const timed = async (): Promise<NodeJS.Timeout> => setInterval(() => {}, 1);
    await expect(isolated(timed)).rejects.toThrow('the real setInterval');
  });

  it('can use the system functions again afterwards', async () => {
    const before = performance.now();
    expect(await isolated(async () => 'done')).toBe('done');
    await new Promise((resolve) => setTimeout(resolve, 1));
    expect(performance.now()).toBeGreaterThan(before);
    expect(Date.now()).toBeGreaterThan(0);
  });
});

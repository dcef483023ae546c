import { describe, expect, it } from 'vitest';
import { plotHtml } from '../src/page/plot-html.js';
import { linearScale, logScale } from '../src/page/scale.js';

const TITLED = { title: 'a <title>', about: '', unit: 'ops/s', better: 'higher' } as const;

describe('a scale', () => {
  it('includes zero and all values, with round ticks', () => {
    expect(linearScale([130, 480]).ticks).toEqual([0, 100, 200, 300, 400, 500]);
    expect(linearScale([-1.5, 2.2]).ticks).toEqual([-2, -1, 0, 1, 2, 3]);
    expect(linearScale([130, 480]).percent(250)).toBe(50);
    expect(linearScale([0]).percent(0)).toBe(0);
  });

  it('gives each factor of ten the same distance if it is logarithmic', () => {
    const { ticks, percent } = logScale([30, 2_000]);
    expect(ticks).toEqual([10, 100, 1_000]);
    expect(percent(1_000)).toBeCloseTo(2 * percent(100));
    expect(percent(2_000)).toBeLessThan(100);
  });
});

describe('a plot', () => {
  it('has bars in proportion to their values, and their table', () => {
    const bars = [
      { name: 'dle getInto', value: 2_000_000 },
      { name: 'lmdb get', value: 500_000 },
    ];
    const html = plotHtml({ ...TITLED, bars });
    expect(html).toMatch(/bar dle.*2M.*width:100.0%.*bar peer.*500k.*width:25.0%/s);
    expect(html).toMatch(/<table>.*2,000,000.*500,000/s);
    expect(html).not.toContain('<title>');
  });

  it('has a line through its points, with larger values above', () => {
    const points = [[0, 0] as const, [50, 100] as const];
    const html = plotHtml({ ...TITLED, xLabel: 'keys', series: [{ name: 'dle', points }] });
    expect(html).toContain('points="0.00,100.00 100.00,0.00"');
    expect(html).toContain('<td>50</td><td>100</td>');
  });
});

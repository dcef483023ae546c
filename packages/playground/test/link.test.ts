import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { formatLink, openLink } from '../src/link.js';

describe('a link', () => {
  it('opens the first story if it says nothing', () => {
    const { player, problem } = openLink('');
    expect(problem).toBeUndefined();
    expect(formatLink(player)).toMatch(/^story=1&event=\d+&run=[0-9a-f]{8}$/);
  });

  it.each([
    '#story=3',
    '#story=3&do=400.write,600.stop.5',
    '#nodes=7&seed=12&do=500.stop.leader,900.cut.1.2',
  ])('repeats what one saw: %s', (hash) => {
    const { player } = openLink(hash);
    for (let step = 0; step < 9; step++) player.next();
    const link = formatLink(player);
    expect(formatLink(player)).toBe(link);
    const opened = openLink(`#${link}`);
    expect(opened.problem).toBeUndefined();
    expect(opened.player.view).toEqual(player.view);
    expect(opened.player.beat).toBe(player.beat);
    expect(formatLink(opened.player)).toBe(link);
  });

  it('in the README works', () => {
    const page = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
    const link = /^#nodes=.+$/m.exec(page)![0];
    const { player, problem } = openLink(link);
    expect(`#${formatLink(player)}`).toBe(link);
    expect(problem).toBeUndefined();
  });

  it('is short, whatever the reader does', () => {
    const actions = Array(100).fill('59999.start.7').join(',');
    const { player } = openLink(`#nodes=7&seed=999999&do=${actions}&event=1`);
    expect(formatLink(player).length).toBeLessThan(2_000);
    for (let count = 0; count < 101; count++) player.act('start', 7);
    expect(player.canAct).toBe(false);
    expect(player.show.plan.actions).toHaveLength(100);
  });

  it('of another version says so', () => {
    expect(openLink('#story=1&event=90&run=00000000').problem).toMatch(/another version/);
  });

  it.each([
    ['#story=9', 'a number from 1 to 8 for story'],
    ['#nodes=0&seed=1', 'a number from 1 to 7 for nodes'],
    ['#nodes=3&seed=1&do=400.stop.0', 'a number from 1 to 3 for a node'],
    ['#nodes=3&seed=1&do=400.<b>x</b>', 'an unknown action: 400.<b>x</b>'],
    ['#nodes=3&seed=1&do=400.constructor', 'an unknown action'],
    ['#nodes=3&seed=1&do=400.stop', 'too few or too many nodes'],
    ['#nodes=3&seed=1&do=99999.heal', 'a number from 0 to 60000'],
    [`#nodes=3&seed=1&do=${Array(10_000).fill('400.write').join(',')}`, 'more than 100 actions'],
    ['#story=1&event=-1', 'a number from 0 to 999999 for event'],
    ['#nonsense', 'a part without a value: nonsense'],
  ])('that makes no sense opens the first story, and says why: %.60s', (hash, why) => {
    const { player, problem } = openLink(hash);
    expect(problem).toContain(why);
    expect(player.show.story?.title).toBe('The leader stops');
  });
});

/** Counts the work of this thread. */
import { readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { getCallSites } from 'node:util';
import { promiseHooks } from 'node:v8';

/** Counts, by the function or system call that they belong to. */
export type Tally = Record<string, number>;
/** Begins to count, and returns the function that ends it. */
type Meter = () => Promise<() => Promise<Tally>>;

export type MeterName = 'bytes' | 'promises' | 'functions';

/** The code that makes the calls, or stands in for the machine. */
const FOREIGN = /\/(apps\/bench|packages\/(virtual|sim)|testing|test-support|node_modules)\//;
/** Enough frames to get from the hook, through those of Node, to the code that has called it. */
const FRAMES = 6;
const SAMPLING = {
  samplingInterval: 512,
  includeObjectsCollectedByMinorGC: true,
  includeObjectsCollectedByMajorGC: true,
};

export const METERS: Readonly<Record<MeterName, Meter>> = {
  /** A function that V8 has inlined counts for its caller. */
  async bytes() {
    const session = new Session();
    session.connect();
    await session.post('HeapProfiler.startSampling', SAMPLING);
    return async () => {
      const { profile } = await session.post('HeapProfiler.stopSampling');
      session.disconnect();
      const tally: Tally = {};
      const nodes = [profile.head];
      for (const { callFrame, selfSize, children } of nodes) {
        if (!FOREIGN.test(callFrame.url)) add(tally, callFrame.url, callFrame.functionName, selfSize);
        nodes.push(...children);
      }
      return tally;
    };
  },

  async promises() {
    const tally: Tally = {};
    const stop = promiseHooks.onInit(() => {
      const [, ...sites] = getCallSites(FRAMES, { sourceMap: false });
      const site = sites.find(({ scriptName }) => scriptName.startsWith('file:'));
      if (site !== undefined && isOwn(site.scriptName))
        add(tally, site.scriptName, site.functionName, 1);
    });
    return async () => {
      stop();
      return tally;
    };
  },

  /** V8 optimizes no code meanwhile, so it also counts the functions that it would inline. */
  async functions() {
    const session = new Session();
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
    await session.post('Profiler.takePreciseCoverage');
    return async () => {
      const { result } = await session.post('Profiler.takePreciseCoverage');
      await session.post('Profiler.stopPreciseCoverage');
      session.disconnect();
      return tallyOf(result);
    };
  },
};

function tallyOf(scripts: readonly Profiler.ScriptCoverage[]): Tally {
  const tally: Tally = {};
  for (const { url, functions } of scripts) {
    if (!isOwn(url)) continue;
    const modules = modulesOf(url);
    for (const { functionName, ranges } of functions) {
      const { startOffset, count } = ranges[0]!;
      const module = modules.findLast(({ index }) => index < startOffset)?.[1] ?? url;
      if (count > 0) add(tally, module, functionName, count);
    }
  }
  return tally;
}

/** In a bundle, a comment names each module. */
function modulesOf(url: string): RegExpExecArray[] {
  return [...readFileSync(new URL(url), 'utf8').matchAll(/^\/\/ (\S+\.js)$/gm)];
}

function isOwn(url: string): boolean {
  return url.startsWith('file:') && !FOREIGN.test(url);
}

function add(tally: Tally, path: string, name: string, count: number): void {
  const file = path.replace(/^.*\/([^/]+)\/(dist|src)\//, '$1/') || '(V8)';
  const place = `${file} ${name || '(anonymous)'}`;
  tally[place] = (tally[place] ?? 0) + count;
}

export function totalOf(tally: Tally): number {
  return Object.values(tally).reduce((sum, count) => sum + count, 0);
}

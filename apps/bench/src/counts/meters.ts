/** Counts the work of this thread. */
import { readFileSync } from 'node:fs';
import type { HeapProfiler, Profiler, Runtime } from 'node:inspector';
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
  /** The bytes of a function that is built in or inlined count for its caller. */
  async bytes() {
    const session = new Session();
    session.connect();
    await session.post('HeapProfiler.startSampling', SAMPLING);
    return async () => {
      const { profile } = await session.post('HeapProfiler.stopSampling');
      session.disconnect();
      const tally: Tally = {};
      addAllocations(tally, profile.head, profile.head.callFrame);
      return tally;
    };
  },

  async promises() {
    const tally: Tally = {};
    const stop = promiseHooks.onInit(() => {
      const [, ...sites] = getCallSites(FRAMES, { sourceMap: false });
      const site = sites.find(({ scriptName }) => scriptName.startsWith('file:'));
      if (site !== undefined && isOwn(site.scriptName)) {
        add(tally, moduleAt(site.scriptName, 'line', site.lineNumber), site.functionName, 1);
      }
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

function addAllocations(
  tally: Tally,
  { callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode,
  caller: Runtime.CallFrame,
): void {
  const frame = callFrame.url.startsWith('file:') ? callFrame : caller;
  const { url, lineNumber, functionName } = frame;
  if (!FOREIGN.test(url)) add(tally, moduleAt(url, 'line', lineNumber), functionName, selfSize);
  for (const child of children) addAllocations(tally, child, frame);
}

function tallyOf(scripts: readonly Profiler.ScriptCoverage[]): Tally {
  const tally: Tally = {};
  for (const { url, functions } of scripts.filter(({ url }) => isOwn(url))) {
    for (const { functionName, ranges } of functions) {
      const { startOffset, count } = ranges[0]!;
      if (count > 0) add(tally, moduleAt(url, 'offset', startOffset), functionName, count);
    }
  }
  return tally;
}

const modules = new Map<string, { path: string; line: number; offset: number }[]>();

/** Returns the source file of a place in a script. In a bundle, a comment names each one. */
function moduleAt(url: string, unit: 'line' | 'offset', place: number): string {
  if (!url.startsWith('file:')) return 'node';
  const all = modules.getOrInsertComputed(url, () => {
    let offset = 0;
    const lines = readFileSync(new URL(url), 'utf8').split('\n');
    return lines.flatMap((text, line) => {
      offset += text.length + 1;
      return /^\/\/ \S+\.js$/.test(text) ? { path: text.slice(3), line, offset } : [];
    });
  });
  return all.findLast((module) => module[unit] <= place)?.path ?? url;
}

function isOwn(url: string): boolean {
  return url.startsWith('file:') && !FOREIGN.test(url);
}

function add(tally: Tally, path: string, name: string, count: number): void {
  const file = path.replace(/^.*\/([^/]+)\/(dist|src)\//, '$1/');
  const place = `${file} ${name || '(anonymous)'}`;
  tally[place] = (tally[place] ?? 0) + count;
}

export function totalOf(tally: Tally): number {
  return Object.values(tally).reduce((sum, count) => sum + count, 0);
}

/**
 * Checks that time and random numbers come from `Clock` and `Random`, and that the Raft core has
 * neither. Otherwise a simulation could not repeat a run.
 */
import { lineAt, type Problem, type SourceFile, type Tree } from './tree.ts';

const CORE = /^packages\/raft\/src\/core\//;
const CORE_IMPORTS = /^(?:\.\/|@dle\/common(?:\/internal)?$)/;

/** Sources that must use `Clock` and `Random`. */
const PORTED = /^(?:packages\/(?:storage|net|raft|protocol|client|redis)|apps\/server)\/src\//;
/** Command-line programs and test helpers may use the real clock. */
const UNPORTED = /\/src\/(?:(?:cli|testing|test-support)\/|main\.ts$)/;

/** An interval with an empty callback is allowed. It only keeps the process running. */
const TIMER = 'set(?:Timeout|Interval(?!\\(\\(\\) => \\{\\})|Immediate)';
const CLOCK_MODULES = /^(?:node:)?(?:timers|timers\/promises|perf_hooks)$/;
const CLOCK_OR_CHANCE = new RegExp(
  [
    '\\bDate\\.now\\b|\\bnew Date\\(\\)|\\bMath\\.random\\b',
    `(?<![.\\w#])(?:performance\\.now|${TIMER})\\b`,
  ].join('|'),
  'g',
);
const IMPURE = new RegExp(
  [
    '(?<![.\\w#])(?:Date|performance|process|console|crypto|globalThis|Promise|async|await|fetch',
    `queueMicrotask|${TIMER})\\b`,
    '\\bMath\\.random\\b',
  ].join('|'),
  'g',
);

export function* portProblems(tree: Tree): Generator<Problem> {
  for (const file of tree.files) {
    if (CORE.test(file.path)) yield* coreProblems(file);
    else if (PORTED.test(file.path) && !UNPORTED.test(file.path)) yield* clockProblems(file);
  }
}

function* coreProblems({ path, code, imports }: SourceFile): Generator<Problem> {
  for (const { specifier, line } of imports) {
    if (CORE_IMPORTS.test(specifier)) continue;
    const message = `the core may not import ${specifier}: only files beside it and @dle/common`;
    yield { file: path, line, message };
  }
  for (const { 0: word, index } of code.matchAll(IMPURE)) {
    const message = `the core is pure, without ${word}: let the driver do it and send an event`;
    yield { file: path, line: lineAt(code, index), message };
  }
}

function* clockProblems({ path, code, imports }: SourceFile): Generator<Problem> {
  const remedy = 'use the Clock or Random that you are given, so that a simulator can own it';
  for (const { specifier, line } of imports) {
    if (!CLOCK_MODULES.test(specifier)) continue;
    yield { file: path, line, message: `no ${specifier} here: ${remedy}` };
  }
  for (const { 0: word, index } of code.matchAll(CLOCK_OR_CHANCE)) {
    yield { file: path, line: lineAt(code, index), message: `no ${word} here: ${remedy}` };
  }
}

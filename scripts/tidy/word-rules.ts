/** Refuses home-made words for things that have a usual name, which readers search for. */
import type { Problem, Tree } from './tree.ts';

/** Only words that are wrong wherever they appear. "try", "pause" and "program" have good uses. */
const WORDS = [
  { avoid: /\btime-outs?\b/i, use: 'timeout' },
  { avoid: /\bcarr(?:y|ies|ied|ying) (?:(?:it|them) )?out\b(?! of)/i, use: 'run' },
  { avoid: /\bsigns? of life\b/i, use: 'keep-alive' },
  { avoid: /\b(?:limits? of speed|speed limits?)\b/i, use: 'rate limit' },
  { avoid: /\bread levels?\b/i, use: 'consistency level' },
  { avoid: /\bre-entrant\b/i, use: 'reentrant' },
];

/** This rule and its test have to name the words. JSON files are often generated. */
const EXEMPT = /^scripts\/(?:tidy|test)\/word-rules\.|\.json$/;

export function* wordProblems(tree: Tree): Generator<Problem> {
  for (const { path, lines } of tree.files.filter(({ path }) => !EXEMPT.test(path))) {
    for (const [index, text] of lines.entries()) {
      for (const { avoid, use } of WORDS) {
        const found = avoid.exec(text)?.[0];
        if (found) yield { file: path, line: index + 1, message: `"${found}": write "${use}"` };
      }
    }
  }
}

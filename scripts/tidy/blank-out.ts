/** The parts of TypeScript that are not code, or that may contain text that looks like code. */
const COMMENT = /\/\/[^\n]*|\/\*[\s\S]*?\*\//y;
const STRING = /'(?:\\[\s\S]|[^'\\\n])*'|"(?:\\[\s\S]|[^"\\\n])*"/y;
const TEMPLATE_CHUNK = /[`}](?:\\[\s\S]|\$(?!\{)|[^`\\$])*(?:`|\$\{)/y;
const REGULAR_EXPRESSION = /\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\/[a-z]*/y;
const WORD = /[\w$]+/y;

/**
 * After these characters and words, a slash starts a regular expression. Otherwise it is a
 * division.
 */
const BEFORE_EXPRESSION = /(?:^|[(,=:[!&|?{};+*%<>~^-]|\b(?:return|typeof|case|in|of|yield))$/;
/** The number of preceding characters that are checked for this. */
const LOOK_BACK = 200;

/**
 * Replaces the content of comments, strings, templates and regular expressions by spaces. The
 * length and the lines of the text do not change. Quotes and the expressions in templates remain.
 */
export function blankOut(source: string) {
  let code = '';
  /** For each open template, the number of open braces in its current expression. */
  const openBraces = [] as number[];
  while (code.length < source.length) code += next();
  return code;

  function next() {
    const comment = take(COMMENT);
    if (comment) return hide(comment);
    const string = take(STRING);
    if (string) return hideInside(string, 1);
    const character = source[code.length];
    if (character === '`' || (character === '}' && openBraces.at(-1) === 0)) return nextChunk();
    const expression = mayBeginExpression() ? take(REGULAR_EXPRESSION) : undefined;
    if (expression) return hideInside(expression, 1);
    if (character === '{' && openBraces.length > 0) openBraces[openBraces.length - 1]++;
    if (character === '}' && openBraces.length > 0) openBraces[openBraces.length - 1]--;
    return take(WORD) ?? character;
  }

  /** Reads a template up to its end, or to its next expression. */
  function nextChunk() {
    const chunk = take(TEMPLATE_CHUNK) ?? source.slice(code.length);
    if (chunk.startsWith('}')) openBraces.pop();
    if (!chunk.endsWith('${')) return hideInside(chunk, 1);
    openBraces.push(0);
    return hideInside(chunk, 2);
  }

  function mayBeginExpression() {
    return BEFORE_EXPRESSION.test(code.slice(-LOOK_BACK).trimEnd());
  }

  function take(pattern: RegExp) {
    pattern.lastIndex = code.length;
    return pattern.exec(source)?.[0];
  }
}

function hide(text: string) {
  return text.replaceAll(/[^\n]/g, ' ');
}

/** @param tail the number of characters at the end that remain */
function hideInside(text: string, tail: number) {
  return text[0] + hide(text.slice(1, -tail)) + text.slice(-tail);
}

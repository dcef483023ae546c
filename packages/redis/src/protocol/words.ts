/** Whether `word` equals `name`, ignoring case. `name` must be in lower case. */
export function isWord(word: Uint8Array, name: string): boolean {
  if (word.length !== name.length) return false;
  for (let at = 0; at < name.length; at++) {
    const code = name.charCodeAt(at);
    if (word[at] !== code && (word[at]! | 0x20) !== code) return false;
  }
  return true;
}

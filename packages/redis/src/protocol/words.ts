/** Whether `word` equals `name`, ignoring case. `name` must be in lower case. */
export function isWord(word: Uint8Array, name: string): boolean {
  if (word.length !== name.length) return false;
  for (let at = 0; at < name.length; at++) {
    const code = name.charCodeAt(at);
    // Only a letter has an upper case.
    if (word[at] !== code && (code < 0x61 || (word[at]! | 0x20) !== code)) return false;
  }
  return true;
}

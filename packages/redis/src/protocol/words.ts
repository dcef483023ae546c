/** Whether `word` is `name`, in any case. `name` consists of small letters. */
export function isWord(word: Uint8Array, name: string): boolean {
  if (word.length !== name.length) return false;
  for (let at = 0; at < name.length; at++) {
    if ((word[at]! | 0x20) !== name.charCodeAt(at)) return false;
  }
  return true;
}

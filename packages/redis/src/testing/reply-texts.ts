/* Replies as strings with one character for each byte, so that regular expressions can edit them. */

export function bulkText(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

export function replyOf(encoded: string): Uint8Array {
  return Buffer.from(encoded, 'latin1');
}

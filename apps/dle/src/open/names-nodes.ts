/** An IPv4 address, or the beginning of an IPv6 address. */
const IP_ADDRESS = /^\d+(\.\d+){3}$|^\[?[\da-f]*:[\da-f]*:/i;

/** Whether `text` names nodes, with or without `dle://`. Any name behind `./` is a directory. */
export function namesNodes(text: string): boolean {
  if (/^dle(:|\/\/)/i.test(text)) return true;
  const first = text.replace(/^:?\/\//, '').split(/[/\\]/)[0]!;
  return /[,;]|^localhost$/i.test(first) || IP_ADDRESS.test(first);
}

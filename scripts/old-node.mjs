/** Tells the users of an old Node what dle needs. This is JavaScript, so that any Node runs it. */

/**
 * Returns the sentence for a Node that `engines` does not allow. node-guard.ts copies this function
 * into the packages, so it must refer to nothing outside itself.
 *
 * @param {Partial<Record<string, string>>} [versions] `process.versions`, which browsers lack
 */
export function refusal({ node, bun, deno } = {}) {
  // Bun and Deno report a version of Node that says little about what they can run.
  if (!node || bun || deno) return undefined;
  const [major, minor] = node.split('.').map(Number);
  if (major > 26 || (major === 26 && minor >= 15)) return undefined;
  return `dle needs Node 26.15 or newer, but this is Node ${node}.`;
}

export function exitOnOldNode() {
  const sentence = refusal(process.versions);
  if (sentence === undefined) return;
  console.error(sentence);
  process.exit(1);
}

/** What to use in place of the commands of Redis that dle does not have. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /^(fcall(_ro)?|function\|(load|delete|dump|restore|stats|kill))$/,
    'dle has no functions: use SCRIPT LOAD and EVALSHA',
  ],
  [/^json\./, 'dle has no modules: store JSON in strings or hashes, and change it with cjson'],
  [
    /^(module\|(load|loadex|unload)$|(ft|ts|bf|cf|cms|topk|tdigest|graph)\.)/,
    'dle has no modules: use the built-in types and Lua scripts',
  ],
  [
    /^h(p?expire(at|time)?|p?ttl|persist|[gs]etex)$/,
    'single fields do not expire in dle: use a key for each field, or EXPIRE for the whole hash',
  ],
  [
    /^(acl\|(setuser|deluser|load|save|log)|config\|requirepass)$/,
    'dle has tokens in place of users: see dle token and dle role, and the metrics for refusals',
  ],
  [/^(p?sync|replconf)$/, 'dle replicates with Raft: see dle member add and dle backup'],
  [/^config\|maxmemory(-policy|-samples)?$/, 'dle evicts no keys: give them an expiry'],
  [/^failover$/, 'dle elects its leader by itself: see dle status'],
  [/^shutdown$/, 'send SIGTERM to stop a node of dle'],
];

/**
 * Returns the advice to append to the error for an unknown command, subcommand or setting. `name`
 * is like `fcall` or `acl|log`.
 */
export function adviceFor(name: string): string {
  const lowerCase = name.toLowerCase();
  const advice = ADVICE.find(([names]) => names.test(lowerCase))?.[1];
  return advice === undefined ? '' : `(${advice})`;
}

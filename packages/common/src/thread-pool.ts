/**
 * What occupies Node's pool of four threads, of which a flush needs one. libuv lets lookups of host
 * names take two, and a silent name server keeps those for seconds.
 */
export const threadPool: { lookups: number } = { lookups: 0 };

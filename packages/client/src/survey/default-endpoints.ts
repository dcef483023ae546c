/** The addresses of the nodes that `dle up` starts. */
export const DEFAULT_ENDPOINTS = '127.0.0.1:9001,127.0.0.1:9002,127.0.0.1:9003';

/**
 * Says what to do if no node answers. `dle up` is advised only to users who have named no nodes:
 * beside the nodes of an existing cluster, it would start another, empty one.
 */
export function startOrName(endpoints: readonly string[] | undefined): string {
  return endpoints?.join() === DEFAULT_ENDPOINTS
    ? 'start a cluster with "dle up", or name its nodes with --endpoints'
    : 'start its nodes again, or check --endpoints';
}

const TOKENS =
  'Simulated clusters have no tokens. apps/server/test/security takes them through all ports.';
const ONE_RELEASE = 'It needs nodes of an older release, which apps/server/test/upgrade runs.';
const STEP_OF_SECONDS =
  'A client renews its session through another member only in a step of seconds, and simulated ' +
  'steps are shorter. apps/server/test/coordination/beside-a-step.test.ts runs it on virtual time.';
const REAL_THREAD =
  'It starts a real thread. The simulation runs the same BusyHeartbeatSender as a virtual one.';
const REAL_PROCESS = 'It reports figures of the real process, which no seed can repeat.';

/** Why no seed runs a kind of message, or a file or folder of `apps/server/src`. */
export const REASONS: Readonly<Record<string, string>> = {
  access: TOKENS,
  finishUpgrade: ONE_RELEASE,
  keepCursor:
    'It needs a loop of seconds over one page. ' +
    'apps/server/test/api/slow-loops.test.ts runs it on virtual time.',
  renew: STEP_OF_SECONDS,
  term: STEP_OF_SECONDS,
  usage: REAL_PROCESS,

  'cluster/raft/version-raise.ts': 'It needs old data, which only the workload compression has.',
  'state/reads/range-links.ts': 'It reads indexes, which only the workload tables has.',
  'state/access/': TOKENS,
  'ports/api/change-access.ts': TOKENS,
  'ports/api/token-uses.ts': TOKENS,
  'cluster/backup/':
    'It writes and restores files outside of a node. The requests of a backup run, and the ' +
    'workload repair runs a repair.',
  'cli/': 'It reads the flags and signals of a real process. Simulated nodes use createNode.',
  'cluster/membership/replace-lost-member.ts':
    'Only the flag --replace-lost calls it. The simulated operator sends the same requests.',
  'cluster/data/nested-node.ts':
    'It checks a directory of the real disk before the start. ' +
    'apps/server/test/data/nested-node.test.ts runs it.',
  'ports/http/': 'The port needs the HTTP server of Node, and the console is an ordinary client.',
  'main.ts': 'It starts a real process.',
  'base/metrics/latency-history.ts': 'Only the HTTP port reads it.',
  'base/metrics/node-metrics.ts':
    'Most of its functions run when the HTTP port is asked for metrics.',
  'base/metrics/resources.ts': REAL_PROCESS,
  'base/metrics/usage.ts': REAL_PROCESS,
  'cluster/peers/ask-nodes.ts':
    'Most of it serves host names with several addresses, and virtual hosts have one. ' +
    'apps/server/test/formation/shared-name.test.ts runs that.',
  'cluster/peers/busy-heartbeats/beat-worker.ts': REAL_THREAD,
  'cluster/peers/busy-heartbeats/message-port.ts': REAL_THREAD,
  'cluster/peers/busy-heartbeats/start-worker.ts': REAL_THREAD,
  'base/security/': 'TLS needs real sockets.',
  'base/shared/process-cpu.ts': REAL_PROCESS,
  'base/shared/size.ts': 'It parses and prints sizes for flags and messages.',
  'base/shared/step-limits.ts':
    'It has the errors for steps above a limit. Computing takes no virtual time, and the least ' +
    'limits for keys and bytes are far above a simulated step.',
  'testing/': 'It starts real processes, or describes a history that has failed.',
};

export function reasonFor(name: string): string | undefined {
  const folder = Object.keys(REASONS).find((key) => key.endsWith('/') && name.startsWith(key));
  return REASONS[name] ?? REASONS[folder ?? name];
}

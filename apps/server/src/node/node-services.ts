import type { Random } from '@dle/common';
import { Admission, type FairTurns } from '@dle/net';
import { SlowLog } from '@dle/redis';
import { NodeMetrics } from '../base/metrics/node-metrics.js';
import { Credentials } from '../base/security/credentials.js';
import { BusySections } from '../base/shared/busy.js';
import { PatientClock } from '../base/shared/patient-clock.js';
import { type Waits, waitsOf } from '../base/shared/waits.js';
import { Ticks } from '../cluster/health/ticks.js';
import { LONG_PART } from '../cluster/peers/election-causes.js';
import type { IdentifyComponents } from '../cluster/peers/identify.js';
import { Monitoring } from '../ports/http/monitoring.js';
import { Access, type AccessComponents } from '../state/access/access.js';
import { ChangeFeed } from '../state/feed/change-feed.js';
import { ObservedKeys } from '../state/feed/observed-keys.js';
import type { LowerLimits, ResolvedOptions } from './options.js';

/** The services that a node starts before it opens its data, and closes last. */
export interface NodeServices {
  readonly access: Access;
  readonly metrics: NodeMetrics;
  readonly credentials: Credentials;
  /** Admits the connections of all ports. */
  readonly admission: Admission;
  /** The time that all work for clients may take of each turn of the event loop. */
  readonly turns: FairTurns;
  readonly busy: BusySections;
  readonly patientClock: PatientClock;
  readonly ticks: Ticks;
  readonly waits: Waits;
  readonly slowLog: SlowLog;
  /** See `CoordinatorComponents.leaderTasks`. */
  readonly leaderTasks: (() => Promise<void>)[];
  readonly feed: ChangeFeed;
  readonly observed: ObservedKeys;
  readonly monitoring: Monitoring | undefined;
  close(): Promise<void>;
}

/**
 * Starts the services of a node.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_ADDRESS_IN_USE`
 */
export async function openServices(
  components: IdentifyComponents & LowerLimits & { readonly random: Random },
  options: ResolvedOptions,
  roster: AccessComponents['roster'],
): Promise<NodeServices> {
  const refused = (): void => void metrics.authFailures++;
  const access = new Access({ roster, refused });
  const credentials = await Credentials.load(components, options, (tokens) =>
    access.setAdminTokens(tokens),
  );
  const { clock, logger, sockets = credentials.sockets } = components;
  const waits = waitsOf(options);
  const busy = new BusySections({ clock }, waits);
  const patientClock = new PatientClock(clock, busy);
  const admission = new Admission(
    {
      clock,
      patientClock,
      logger,
      sockets,
      checkClient: (tls) => credentials.checkPeer({ role: 'client' }, tls, undefined),
    },
    components.limits,
  );
  const { turns } = admission;
  const feed = new ChangeFeed({ clock });
  const observed = new ObservedKeys({ ...components, turns, feed });
  const metrics = new NodeMetrics({ clock, admission });
  let monitoring: Monitoring | undefined;
  try {
    const parts = { ...components, metrics, access, sockets, admission, turns, patientClock };
    if (options.http !== undefined) monitoring = await Monitoring.open(parts, options.http);
  } catch (thrown) {
    credentials.close();
    throw thrown;
  }
  const close = async (): Promise<void> => {
    credentials.close();
    await monitoring?.close();
    admission.close();
    busy.close();
  };
  return {
    access,
    metrics,
    credentials,
    admission,
    turns,
    busy,
    patientClock,
    ticks: new Ticks({ clock, busy, metrics }, LONG_PART * options.electionTimeoutMs),
    waits,
    slowLog: new SlowLog(options.id, clock),
    leaderTasks: [],
    feed,
    observed,
    monitoring,
    close,
  };
}

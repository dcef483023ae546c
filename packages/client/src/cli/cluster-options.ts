import { UsageError } from '@dle/cli-kit';
import { complain, EXIT_FAILED } from '@dle/cli-kit/internal';
import { variableIn } from '@dle/common/internal';
import { isAddress } from '@dle/net/internal';
import type { Argv, CommandModule } from 'yargs';
import type { ClientOptions } from '../base/client-options.js';
import { describeDuration, NO_TIMEOUT_MS } from '../base/duration.js';
import { Client } from '../client.js';
import { DEFAULT_ENDPOINTS } from '../survey/default-endpoints.js';
import { type Survey, surveyCluster, whyNoLeader } from '../survey/survey.js';
import { reportSilence } from './connection-notice.js';
import { CREDENTIALS, type CredentialArguments, credentialsOf } from './credentials.js';
import { durationOf } from './duration.js';

/** Default of `--timeout`, in milliseconds. */
const DEFAULT_TIMEOUT_MS = 10_000;

/**
 * The default time for the nodes to report their status. A running node answers within
 * milliseconds.
 */
export const SURVEY_TIMEOUT_MS = 2_000;

const ENDPOINTS = {
  describe:
    'Nodes of the cluster, separated by commas, or a directory; DLE_ENDPOINTS sets the default',
  type: 'string',
  requiresArg: true,
  default: variableIn(process.env, 'DLE_ENDPOINTS') ?? DEFAULT_ENDPOINTS,
} as const;

const TIMEOUT = {
  describe: 'How long to retry, such as 500ms, 10s or 2m [default: 10s]',
  type: 'string',
  requiresArg: true,
  coerce: durationOf('--timeout', {
    what: 'a duration such as 500ms, 10s or 2m',
    maxMs: NO_TIMEOUT_MS,
  }),
} as const;

/** The places that `open` of the package `dle` knows besides plain addresses. */
export interface Places {
  /** Returns the addresses of a cluster, or the path of a directory alone. @throws UsageError */
  parse(text: string): readonly string[];
  open(
    directory: string,
    options: Omit<ClientOptions, 'endpoints'> & { readonly readOnly?: boolean },
  ): Promise<Client>;
}

export interface ClusterArguments extends CredentialArguments {
  /** Addresses, or the path of a directory alone. */
  readonly endpoints: readonly string[];
  readonly places?: Places | undefined;
  /** Set by the commands that read the files of a directory, and so need no node. */
  readonly readsFiles?: boolean | undefined;
  /** In milliseconds. */
  readonly timeout: number | undefined;
}

/** A command that another package adds to `dle`. */
export type FurtherCommand = CommandModule<ClusterArguments, ClusterArguments>;

function parseEndpoints(text: string, places: Places | undefined): readonly string[] {
  if (places !== undefined && /^\.|[/\\]/.test(text)) return places.parse(text);
  return text.split(',').map((endpoint) => {
    if (isAddress(endpoint.trim())) return endpoint.trim();
    const directory = places === undefined ? '' : ', or a directory such as ./data';
    throw new UsageError(
      `--endpoints takes addresses such as 127.0.0.1:9001${directory}, not "${endpoint}"`,
    );
  });
}

export function withClusterOptions(yargs: Argv, places?: Places): Argv<ClusterArguments> {
  const endpoints = { ...ENDPOINTS, coerce: (text: string) => parseEndpoints(text, places) };
  const described = yargs
    .options({ endpoints, timeout: TIMEOUT, ...CREDENTIALS })
    .middleware((options) => void Object.assign(options, { places }));
  return described as unknown as Argv<ClusterArguments>;
}

/** Returns a client of the cluster or the directory that `options` name. */
export async function clientOf(options: ClusterArguments): Promise<Client> {
  const { endpoints, places, readsFiles: readOnly = false, timeout = DEFAULT_TIMEOUT_MS } = options;
  const shared = { requestTimeoutMs: timeout, ...credentialsOf(options) };
  if (places !== undefined && !isAddress(endpoints[0]!))
    return places.open(endpoints[0]!, { ...shared, readOnly });
  return new Client({ endpoints, ...shared });
}

/** Hides the options for the connection, for a command that connects to no cluster. */
export function withoutClusterOptions<T>(yargs: Argv<T>): Argv<T> {
  for (const name of ['endpoints', 'timeout', ...Object.keys(CREDENTIALS)]) yargs.hide(name);
  return yargs;
}

/** Calls `use` with a client of the cluster that `options` name, and closes the client. */
export async function withClient<Result>(
  options: ClusterArguments,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  const { endpoints, timeout = DEFAULT_TIMEOUT_MS } = options;
  await using client = await clientOf(options);
  if (options.readsFiles && !isAddress(endpoints[0]!)) return await use(client);
  const howLong = timeout === NO_TIMEOUT_MS ? 'until Ctrl-C' : `for ${describeDuration(timeout)}`;
  const stopNotice = reportSilence(client, endpoints, timeout, howLong);
  try {
    return await use(client);
  } finally {
    stopNotice();
  }
}

/** As `withClient`, for a command that only reads keys. It does not take a directory. */
export function withReadingClient<Result>(
  options: ClusterArguments,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  return withClient({ ...options, readsFiles: true }, use);
}

/** Asks all nodes for their status. Each has `--timeout` to answer. */
export function surveyFor(options: ClusterArguments): Promise<Survey> {
  const { endpoints, timeout = SURVEY_TIMEOUT_MS } = options;
  return withClient({ ...options, timeout }, (client) => surveyCluster(client, endpoints, timeout));
}

export function failWithoutLeader(survey: Survey): void {
  complain('dle', `DLE_UNAVAILABLE: ${whyNoLeader(survey)}`);
  process.exitCode = EXIT_FAILED;
}

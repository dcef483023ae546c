import { readFileSync } from 'node:fs';
import { Certificates, type ProcessCluster } from '@dle/server/testing';

const ADMIN_TOKEN = 'token-of-the-benchmark';

export interface Credentials {
  readonly token: string;
  readonly tls: { readonly ca: string };
}

export interface Secured {
  readonly flags: readonly string[];
  readonly credentials: Credentials;
  readonly paths: Readonly<Record<'ca' | 'cert' | 'key', string>>;
}

/** Writes certificates and a token. Returns the options of a cluster that requires both. */
export function securedOptions(directory: string): Secured {
  const files = new Certificates(directory);
  files.authority();
  files.make('node');
  files.write('token', ADMIN_TOKEN);
  const paths = {
    ca: files.path('ca.crt'),
    cert: files.path('node.crt'),
    key: files.path('node.key'),
  };
  const flags = [
    '--tls=required',
    ...Object.entries(paths).map(([name, path]) => `--tls-${name}=${path}`),
    `--admin-token-file=${files.path('token')}`,
  ];
  const tls = { ca: readFileSync(paths.ca, 'utf8') };
  return { flags, paths, credentials: { token: ADMIN_TOKEN, tls } };
}

/** Creates a token that the cluster stores, with a role that is limited to `prefix`. */
export async function applicationToken(cluster: ProcessCluster, prefix = 'key-'): Promise<string> {
  await using admin = cluster.client();
  await admin.access.setRole('application', { read: [prefix], write: [prefix] });
  return (await admin.access.createToken({ role: 'application' })).token;
}

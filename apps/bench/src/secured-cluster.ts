import { readFileSync } from 'node:fs';
import { Certificates, type ProcessCluster } from '@dle/server/testing';

const ADMIN_TOKEN = 'token-of-the-benchmark';

export interface Credentials {
  readonly token: string;
  readonly tls: { readonly ca: string };
}

/** Writes certificates and a token. Returns the options of a cluster that requires both. */
export function securedOptions(directory: string): { flags: string[]; credentials: Credentials } {
  const files = new Certificates(directory);
  files.authority();
  files.make('node');
  files.write('token', ADMIN_TOKEN);
  const flags = [
    '--tls=required',
    `--tls-ca=${files.path('ca.crt')}`,
    `--tls-cert=${files.path('node.crt')}`,
    `--tls-key=${files.path('node.key')}`,
    `--admin-token-file=${files.path('token')}`,
  ];
  const tls = { ca: readFileSync(files.path('ca.crt'), 'utf8') };
  return { flags, credentials: { token: ADMIN_TOKEN, tls } };
}

/** Creates a token that the cluster stores, with a role that is limited to the records. */
export async function applicationToken(cluster: ProcessCluster): Promise<string> {
  const admin = cluster.client();
  try {
    await admin.access.setRole('application', { read: ['key-'], write: ['key-'] });
    return (await admin.access.createToken({ role: 'application' })).token;
  } finally {
    await admin.close();
  }
}

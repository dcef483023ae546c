import { UsageError } from '@dle/cli-kit';
import type { Options } from 'yargs';
import { type CredentialArguments, credentialsIn } from '../base/credentials.js';

export type { CredentialArguments };

const FILE = { requiresArg: true, type: 'string', group: 'Security:' } as const;

export const CREDENTIALS: Readonly<Record<keyof CredentialArguments, Options>> = {
  'token-file': { ...FILE, describe: 'File with a token; DLE_TOKEN can hold the token itself' },
  tls: { type: 'boolean', group: 'Security:', describe: 'Speak TLS' },
  'tls-ca': { ...FILE, describe: 'File with the CA certificates of the nodes' },
  'tls-cert': { ...FILE, describe: 'File with a client certificate, if the nodes require one' },
  'tls-key': { ...FILE, describe: 'File with the key of the certificate' },
};

/** As `credentialsIn`, for a command. @throws UsageError */
export function credentialsOf(
  flags: CredentialArguments,
  environment: Parameters<typeof credentialsIn>[0] = process.env,
): ReturnType<typeof credentialsIn> {
  try {
    return credentialsIn(environment, flags);
  } catch (thrown) {
    throw new UsageError((thrown as Error).message);
  }
}

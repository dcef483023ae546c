import { readFileSync } from 'node:fs';
import { DleError } from '@dle/common';
import { variableIn } from '@dle/common/internal';
import { textIn } from '@dle/net/internal';
import type { ClientOptions } from './client-options.js';

/** The options of the command `dle` for the token and for TLS. */
export interface CredentialArguments {
  readonly 'token-file'?: string | undefined;
  readonly tls?: boolean | undefined;
  readonly 'tls-ca'?: string | undefined;
  readonly 'tls-cert'?: string | undefined;
  readonly 'tls-key'?: string | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the token and the certificates that `flags` or the environment variables name. The
 * variables of a node work as well.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function credentialsIn(
  environment: Environment,
  flags: CredentialArguments = {},
): Pick<ClientOptions, 'token' | 'tls'> {
  const file = (flag: Exclude<keyof CredentialArguments, 'tls' | 'token-file'>) => {
    const variable = `DLE_${flag.replace('-', '_').toUpperCase()}`;
    const path = flags[flag] ?? variableIn(environment, variable);
    return path ? textOf(flags[flag] === undefined ? variable : `--${flag}`, path) : undefined;
  };
  const [ca, cert, key] = [file('tls-ca'), file('tls-cert'), file('tls-key')];
  const isUnset = environment.DLE_TLS === undefined;
  const mode = isUnset ? ca && 'on' : variableIn(environment, 'DLE_TLS');
  const isOn = flags.tls ?? (mode ?? 'off') !== 'off';
  return { token: tokenOf(flags, environment), tls: isOn && { ca, cert, key } };
}

function tokenOf(flags: CredentialArguments, environment: Environment): string | undefined {
  const path = flags['token-file'];
  if (path !== undefined) return firstLine('--token-file', path);
  for (const variable of ['DLE_TOKEN', 'DLE_ADMIN_TOKEN']) {
    const token = variableIn(environment, variable);
    if (token) return token;
    const named = variableIn(environment, `${variable}_FILE`);
    if (named) return firstLine(`${variable}_FILE`, named);
  }
  return undefined;
}

function firstLine(source: string, path: string): string {
  const line = textOf(source, path)
    .trim()
    .split(/[\r\n]/)[0]!
    .trim();
  if (line !== '') return line;
  throw new DleError('DLE_INVALID_ARGUMENT', `${source}: ${path} contains no token`);
}

function textOf(source: string, path: string): string {
  try {
    return textIn(readFileSync(path));
  } catch (cause) {
    throw new DleError('DLE_INVALID_ARGUMENT', `${source}: ${(cause as Error).message}`);
  }
}

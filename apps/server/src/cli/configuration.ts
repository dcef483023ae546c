import { existsSync } from 'node:fs';
import { inspect, isDeepStrictEqual } from 'node:util';
import { UsageError } from '@dle/cli-kit';
import { readWholeText } from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import { type Complete, closest, variableIn, withoutQuotes } from '@dle/common/internal';
import { formatAddress } from '@dle/net';
import { type NameOption, type NodeOptions, resolveOptions } from '../node/options.js';
import { type ChosenId, chooseId } from './auto-id.js';
import {
  flagOf,
  hasFlag,
  LOG_LEVELS,
  SETTING_NAMES,
  SETTINGS,
  type SettingName,
  type Settings,
  variableOf,
} from './settings.js';

/** Where a value comes from. Earlier sources take precedence. */
type Source = 'flag' | 'variable' | 'file' | 'default';

/**
 * Variables with this prefix set defaults, such as DLE_DEFAULT_HOST. The service file and the image
 * use them, because the settings file must take precedence over what they set.
 */
const DEFAULT_PREFIX = 'DLE_DEFAULT_';

/**
 * Matches shell syntax, which people write in an environment file although no shell reads it. Taken
 * literally, it would become the name of a new directory, perhaps outside of the data volume.
 */
const SHELL_SYNTAX = /^~(?=[\\/]|$)|\$[\w({]|\s#|^["']|["']$/;

/** The settings of a node, merged from all sources. */
export interface Configuration {
  readonly settings: Settings & Complete<Pick<Settings, 'id' | 'dataDir' | 'logLevel'>>;
  /** Set with `--id auto`. */
  readonly chosen: ChosenId | undefined;
  readonly sources: Readonly<Record<SettingName, Source>>;
  /** Defaults that the environment sets. */
  readonly defaults: Values;
  /** Messages about variables that are not settings, and about settings that have no effect. */
  readonly warnings: readonly string[];
  /** Returns the name of an option in its source: a flag, a variable or a field. */
  readonly nameOf: NameOption;
}

type Values = Partial<Record<SettingName, unknown>>;

/** Variables of other programs of dle, and of its tests. */
const OTHER_VARIABLES =
  /^DLE_(CONFIG|ENDPOINTS|TOKEN|TOKEN_FILE|LOCK_TOKEN|NATIVE|STRICT_BUILD|DIRECT_IO|V8_FLAGS|START_COMMAND|FIRST_RELEASE|SEEDS?|TEST_\w+)$/;
/** Variables that Kubernetes sets for each Service whose name begins with `dle`. */
const SERVICE_VARIABLES =
  /^DLE(_\w+)?_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$/;

/**
 * Reads the settings. A flag takes precedence over a variable, and a variable over the file.
 *
 * @throws UsageError, DleError `DLE_INVALID_ARGUMENT`, which name the flag, variable or field
 */
export async function readConfiguration(
  flags: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<Configuration> {
  const path = (flags.config as string | undefined) ?? variableIn(environment, 'DLE_CONFIG');
  const file = path === undefined ? {} : await readFile(path);
  const fromFlags: Values = {};
  for (const name of SETTING_NAMES) {
    const given = flags[name];
    if (given !== undefined) fromFlags[name] = parseValue(name, given, flagOf(name));
  }
  const fromVariables = readVariables(environment, variableOf);
  const defaults = readVariables(environment, defaultVariableOf);
  const values = { ...defaults, ...file, ...fromVariables, ...fromFlags };
  refuseEmptyToken(values, environment);
  const sources = Object.fromEntries(
    SETTING_NAMES.map((name) => {
      if (name in fromFlags) return [name, 'flag'];
      if (name in fromVariables) return [name, 'variable'];
      return [name, name in file ? 'file' : 'default'];
    }),
  ) as Record<SettingName, Source>;
  const nameOf = (option: string): string => {
    switch (sources[option as SettingName]) {
      case 'variable':
        return variableOf(option);
      case 'file':
        return `${option} in ${path}`;
      default:
        if (option in defaults) return defaultVariableOf(option);
        return hasFlag(option as SettingName) ? flagOf(option) : variableOf(option);
    }
  };
  const { logLevel = 'info', replaceLost = false, ...given } = values as Settings;
  if (!LOG_LEVELS.includes(logLevel)) {
    throw new UsageError(`${nameOf('logLevel')} must be one of ${LOG_LEVELS.join(', ')}`);
  }
  if (typeof replaceLost !== 'boolean') {
    throw new UsageError(`${nameOf('replaceLost')} must be true or false, not '${replaceLost}'`);
  }
  const isAuto = (given.id as unknown) === 'auto';
  const { dataDir, host, port, advertise, peers } = resolveOptions(
    isAuto ? { ...given, id: 1 } : given,
    nameOf,
  );
  if (SHELL_SYNTAX.test(given.dataDir ?? '') && !existsSync(dataDir)) {
    throw new UsageError(
      `${nameOf('dataDir')} is ${inspect(given.dataDir)}: write the path alone, because no shell ` +
        'replaces ~ and variables here, or removes quotes and comments',
    );
  }
  const own = advertise ?? formatAddress({ host, port });
  const members = peers.map(({ address }) => address);
  const chosen = isAuto ? chooseId(dataDir, own, members) : undefined;
  const id = chosen?.id ?? given.id ?? 1;
  return {
    settings: { dataDir: './data', ...given, id, replaceLost, logLevel },
    chosen,
    sources,
    defaults,
    warnings: [...unknownVariables(environment), ...overruled(file, fromVariables, path)],
    nameOf,
  };
}

function readVariables(
  environment: Readonly<Record<string, string | undefined>>,
  nameOf: (setting: string) => string,
): Values {
  const values: Values = {};
  for (const name of SETTING_NAMES) {
    const variable = nameOf(name);
    const text = variableIn(environment, variable);
    if (text === undefined || isServiceVariable(variable, text)) continue;
    values[name] = parseValue(name, text, variable);
  }
  return values;
}

/** An empty variable counts as not set. But a secret that is missing must not let everyone in. */
function refuseEmptyToken(
  values: Values,
  environment: Readonly<Record<string, string | undefined>>,
): void {
  const names = ['adminToken', 'adminTokenFile'] as const;
  if (names.some((name) => values[name] !== undefined)) return;
  const empty = names.map(variableOf).find((variable) => environment[variable] !== undefined);
  if (empty === undefined) return;
  throw new UsageError(`${empty} is empty: give it a value, or unset it to start without a token`);
}

function defaultVariableOf(setting: string): string {
  return variableOf(setting).replace('DLE_', DEFAULT_PREFIX);
}

/**
 * Returns a warning for each field of the settings file that a variable overrides. The author of
 * the file may not know about the variable.
 */
function overruled(file: Values, variables: Values, path: string | undefined): string[] {
  return SETTING_NAMES.filter(
    (name) => name in file && name in variables && !isDeepStrictEqual(file[name], variables[name]),
  ).map((name) => `${name} in ${path} has no effect, because ${variableOf(name)} is set`);
}

/** Returns one line per setting, with its name, value and source. */
export function describeConfiguration({ settings, sources, defaults }: Configuration): string {
  const rows = SETTING_NAMES.map((name) => {
    const { byDefault = '', isSecret } = SETTINGS[name];
    const value = settings[name];
    const isGiven = sources[name] !== 'default' || name in defaults;
    const shown = Array.isArray(value) ? value.join(',') : String(isGiven ? value : byDefault);
    return [name, isSecret === true && isGiven ? '(a secret)' : shown || '-', sources[name]];
  });
  const widths = [0, 1].map((column) => Math.max(...rows.map((row) => row[column]!.length)));
  return rows
    .map(([name, value, source]) => {
      return `${name!.padEnd(widths[0]!)}  ${value!.padEnd(widths[1]!)}  ${source}\n`;
    })
    .join('');
}

/** Returns the options for `createNode`. */
export function optionsIn({ settings }: Configuration): NodeOptions {
  const { logLevel, replaceLost, ...options } = settings;
  return options;
}

function parseValue(name: SettingName, given: unknown, where: string): unknown {
  const { parse, isSwitch } = SETTINGS[name];
  if (typeof given === 'boolean') return given;
  if (Array.isArray(given)) return given.flatMap((one) => parseValue(name, one, where));
  const text = withoutQuotes(String(given));
  if (isSwitch === true) return parseSwitch(text, where);
  try {
    return parse === undefined ? text : parse(text);
  } catch (thrown) {
    const { code, message } = DleError.from(thrown);
    throw new DleError(code, `${where}: ${message}`);
  }
}

function parseSwitch(text: string, where: string): boolean {
  if (/^(true|yes|on|1)$/i.test(text)) return true;
  if (/^(false|no|off|0)$/i.test(text)) return false;
  throw new UsageError(`${where} must be true or false, not '${text}'`);
}

/** Reads a JSON file with settings. Each value may be text, as in a variable: `"2"`, `"64MB"`. */
async function readFile(path: string): Promise<Values> {
  const text = await readWholeText(path).catch((thrown: unknown) => {
    const { message } = DleError.from(thrown);
    throw new UsageError(message.includes(path) ? message : `${path}: ${message}`);
  });
  const content = parseJson(text, path);
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    throw new UsageError(`${path} must hold an object, such as { "port": 9001 }`);
  }
  const values: Values = {};
  for (const [name, value] of Object.entries(content)) {
    if (name === '$schema') continue;
    if (!Object.hasOwn(SETTINGS, name)) throw unknownSetting(name, path);
    const known = name as SettingName;
    const { parse, isSwitch } = SETTINGS[known];
    values[known] =
      (parse || isSwitch) && typeof value === 'string'
        ? parseValue(known, value, `${name} in ${path}`)
        : value;
  }
  return values;
}

/**
 * Parses the settings file. The error names only the line of a mistake, because the file may
 * contain secrets.
 */
function parseJson(text: string, path: string): unknown {
  try {
    return JSON.parse(text);
  } catch (thrown) {
    const line = text.slice(0, findMistake(text, thrown as Error)).split(/\r\n?|\n/).length;
    const advice =
      'names and strings need double quotes; comments and trailing commas are not allowed';
    throw new UsageError(`${path} is not a JSON file: see line ${line}; ${advice}`);
  }
}

/**
 * Returns the position of the mistake. If the message of the parser does not contain it, a binary
 * search finds the shortest prefix that has the mistake.
 */
function findMistake(text: string, { message }: Error): number {
  const position = /at position (\d+)/.exec(message)?.[1];
  if (position !== undefined) return Number(position);
  let [low, high] = [0, text.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (hasWrongToken(text.slice(0, middle))) high = middle;
    else low = middle + 1;
  }
  return low;
}

function hasWrongToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (thrown) {
    return (thrown as Error).message.startsWith('Unexpected token');
  }
}

function unknownSetting(name: string, path: string): UsageError {
  const meant = closest(name, SETTING_NAMES);
  const advice = meant === undefined ? '' : `; did you mean "${meant}"?`;
  return new UsageError(`${path}: there is no setting "${name}"`, advice);
}

/**
 * Returns a warning for each `DLE_` variable that is not a setting. It does not show the value,
 * because a misspelt variable may hold a secret.
 */
function unknownVariables(environment: Readonly<Record<string, string | undefined>>): string[] {
  const known = [variableOf, defaultVariableOf].flatMap((nameOf) => SETTING_NAMES.map(nameOf));
  return Object.entries(environment).flatMap(([variable, text = '']) => {
    if (!variable.startsWith('DLE_') || known.includes(variable)) return [];
    if (OTHER_VARIABLES.test(variable) || isServiceVariable(variable, text)) return [];
    const meant = closest(variable, known);
    const advice = meant === undefined ? '' : `; did you mean ${meant}?`;
    return [`the variable ${variable} is not a setting and is ignored${advice}`];
  });
}

function isServiceVariable(variable: string, text: string): boolean {
  if (!SERVICE_VARIABLES.test(variable)) return false;
  return !/^DLE_(DEFAULT_)?(REDIS_)?PORT$/.test(variable) || /^\w+:\/\//.test(text);
}

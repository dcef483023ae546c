import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import {
  arrayReply,
  bulkReply,
  errorMessage,
  integerReply,
  mapReply,
  OK,
  setReply,
  textReply,
} from '../../protocol/replies.js';
import { isWord } from '../../protocol/words.js';
import type { Answer } from '../answers.js';
import type { PortClient } from '../client.js';
import { NAME_OVERHEAD } from '../names.js';
import { nodeOf } from '../node-numbers.js';
import { bytesOf, numberWord, peerRequest } from '../peer-request-words.js';
import { BEFORE_KEYS, type PortCommand, portCommand } from '../port-command.js';
import { Tracker } from './tracker.js';

/** The number of prefixes is limited, because each new prefix is compared with all others. */
const MAX_PREFIXES = 1_000;
const MAX_PREFIX_BYTES = 1_024;
const SWITCHES = ['bcast', 'optin', 'optout', 'noloop'] as const;
const FIRST_TURN_OFF =
  'before disabling tracking for this client, and then re-enabling it with a different mode.';

/** The subcommands of `CLIENT` for caches in clients. */
export const TRACKING_COMMANDS: readonly PortCommand[] = [
  portCommand('tracking', -3, setTracking, BEFORE_KEYS),
  portCommand('caching', 3, setCaching, BEFORE_KEYS),
  portCommand('getredir', 2, (_words, { tracker }) => integerReply(tracker?.redirect ?? -1)),
  portCommand('trackinginfo', 2, describeTracking),
];

interface Options {
  readonly switches: Set<(typeof SWITCHES)[number]>;
  readonly prefixes: string[];
  redirect: number | undefined;
}

function setTracking(words: Command, client: PortClient): Answer {
  const options = optionsIn(words);
  if (options instanceof Uint8Array) return options;
  return async () => {
    const isOn = isWord(words[2]!, 'on');
    const { backend } = client.port;
    if (isOn && backend.isStarting) await backend.catchUp();
    // Tracking starts at once, so that no change is missed while the target of `REDIRECT` is
    // checked.
    const early = isOn && client.tracker === undefined ? turnOn(options, client) : undefined;
    if (options.redirect !== undefined && !(await exists(options.redirect, client))) {
      if (early !== undefined) client.stopTracking();
      return errorMessage('ERR The client ID you want redirect to does not exist');
    }
    if (isOn) return early ?? turnOn(options, client);
    if (!isWord(words[2]!, 'off')) return SYNTAX_ERROR;
    client.stopTracking();
    return OK;
  };
}

function optionsIn(words: Command): Options | Uint8Array {
  const options: Options = { switches: new Set(), prefixes: [], redirect: undefined };
  for (let at = 3; at < words.length; at++) {
    const [word, value] = [words[at]!, words[at + 1]];
    const name = SWITCHES.find((one) => isWord(word, one));
    if (name !== undefined) {
      options.switches.add(name);
      continue;
    }
    at++;
    if (value !== undefined && isWord(word, 'prefix')) {
      if (value.length > MAX_PREFIX_BYTES) return tooManyPrefixes();
      options.prefixes.push(latin1(value));
    } else if (value === undefined || !isWord(word, 'redirect')) return SYNTAX_ERROR;
    else if (options.redirect !== undefined) {
      return errorMessage('ERR A client can only redirect to a single other client');
    } else {
      options.redirect = parseInteger(value);
      if (Number.isNaN(options.redirect)) return NOT_AN_INTEGER;
    }
  }
  return options;
}

async function exists(id: number, { port, id: own }: PortClient): Promise<boolean> {
  if (id <= 0 || nodeOf(id) === nodeOf(own)) return port.clients.has(id);
  const request = peerRequest('clients', [bytesOf('id'), numberWord(id)]);
  return (await port.backend.ask(request, nodeOf(id))).flat().length > 0;
}

function turnOn(options: Options, client: PortClient): Uint8Array {
  const { switches, prefixes, redirect = 0 } = options;
  const { backend, tracking } = client.port;
  if (!backend.provides('follow')) {
    return errorMessage('ERR DLE_UNSUPPORTED this server cannot track keys');
  }
  const refusal = refusalOfMode(options, client.tracker) ?? refusalOfPrefixes(prefixes, client);
  if (refusal !== undefined) return refusal;
  // If the connection has closed meanwhile, tracking must not start, because nothing would end it.
  if (!client.link.isOpen) return OK;
  client.tracker ??= new Tracker(client);
  const { tracker } = client;
  tracker.mode =
    (['bcast', 'optin', 'optout'] as const).find((one) => switches.has(one)) ?? 'default';
  tracker.noLoop = switches.has('noloop');
  tracker.redirect = redirect;
  tracker.isBroken = false;
  tracker.tracksReads = tracker.mode === 'default' || tracker.mode === 'optout';
  for (const prefix of tracker.mode === 'bcast' && prefixes.length === 0 ? [''] : prefixes) {
    if (tracker.prefixes.has(prefix)) continue;
    tracker.prefixes.add(prefix);
    tracker.bytes += NAME_OVERHEAD + prefix.length;
    tracking.addPrefix(prefix, tracker);
  }
  return OK;
}

function refusalOfMode({ switches, prefixes }: Options, old?: Tracker): Uint8Array | undefined {
  const [bcast, optin, optout] = SWITCHES.map((one) => switches.has(one));
  const isSwitched = (optin && old?.mode === 'optout') || (optout && old?.mode === 'optin');
  const faults = [
    [!bcast && prefixes.length > 0, 'PREFIX option requires BCAST mode to be enabled'],
    [
      old && (old.mode === 'bcast') !== bcast,
      `You can't switch BCAST mode on/off ${FIRST_TURN_OFF}`,
    ],
    [bcast && (optin || optout), 'OPTIN and OPTOUT are not compatible with BCAST'],
    [optin && optout, "You can't use both OPTIN and OPTOUT"],
    [isSwitched, `You can't switch OPTIN/OPTOUT mode ${FIRST_TURN_OFF}`],
  ] as const;
  const fault = faults.find(([isFault]) => isFault);
  return fault && errorMessage(`ERR ${fault[1]}`);
}

function refusalOfPrefixes(added: readonly string[], client: PortClient): Uint8Array | undefined {
  const old = [...(client.tracker?.prefixes ?? [])];
  if (old.length + added.length > MAX_PREFIXES) return tooManyPrefixes();
  for (const [at, prefix] of added.entries()) {
    const overlaps = (other: string): boolean =>
      other.startsWith(prefix) || prefix.startsWith(other);
    const existing = old.find(overlaps);
    const other = existing ?? added.slice(at + 1).find(overlaps);
    if (other === undefined) continue;
    const which = existing === undefined ? 'another provided' : 'an existing';
    return errorMessage(
      `ERR Prefix '${prefix}' overlaps with ${which} prefix '${other}'. ` +
        'Prefixes for a single client must not overlap.',
    );
  }
  return client.link.refusalOf(added.reduce((sum, { length }) => sum + length + NAME_OVERHEAD, 0));
}

function tooManyPrefixes(): Uint8Array {
  return errorMessage(
    `ERR DLE_LIMIT a connection can track ${MAX_PREFIXES} prefixes of ${MAX_PREFIX_BYTES} bytes: ` +
      'use fewer and shorter ones',
  );
}

function setCaching(words: Command, { tracker, lastCommand }: PortClient): Uint8Array {
  if (tracker === undefined) {
    return errorMessage(
      'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or ' +
        'OPTOUT mode enabled',
    );
  }
  const isYes = isWord(words[2]!, 'yes');
  if (!isYes && !isWord(words[2]!, 'no')) return SYNTAX_ERROR;
  if (tracker.mode !== (isYes ? 'optin' : 'optout')) {
    const [choice, mode] = isYes ? ['YES', 'OPTIN'] : ['NO', 'OPTOUT'];
    return errorMessage(
      `ERR CLIENT CACHING ${choice} is only valid when tracking is enabled in ${mode} mode.`,
    );
  }
  // A transaction is tracked as a whole or not at all, and tracking too much does no harm.
  if (lastCommand === 'exec') tracker.tracksReads ||= isYes;
  else tracker.isException = true;
  return OK;
}

function describeTracking(_words: Command, { tracker, protocol }: PortClient): Uint8Array {
  const { mode = 'default', isException, noLoop, isBroken, prefixes = [] } = tracker ?? {};
  const flags = [
    tracker === undefined ? 'off' : 'on',
    mode !== 'default' && mode,
    isException && (mode === 'optin' ? 'caching-yes' : 'caching-no'),
    noLoop && 'noloop',
    isBroken && 'broken_redirect',
  ].filter((flag) => typeof flag === 'string');
  const facts = [
    ['flags', setReply(flags.map(textReply), protocol)],
    ['redirect', integerReply(tracker?.redirect ?? -1)],
    ['prefixes', arrayReply([...prefixes].sort().map((prefix) => bulkReply(bytesOf(prefix))))],
  ] as const;
  return mapReply(
    facts.flatMap(([name, value]) => [textReply(name), value]),
    protocol,
  );
}

import { once } from 'node:events';
import { connect } from 'node:net';
import { latin1 } from '@dle/common/internal';
import type { Endpoint } from '../backend.js';
import { RawClient } from '../testing/raw-client.js';

/**
 * Commands that a client sends in one write, separated by `|`. The server closes the connection
 * after the last reply.
 */
export const DIALOGUES: Readonly<Record<string, string>> = {
  client: `CLIENT FOO|CLIENT|CLIENT GETNAME a|CLIENT GETNAME|CLIENT SETNAME "a b"|
    CLIENT SETNAME ab|CLIENT GETNAME|CLIENT NO-EVICT on|CLIENT NO-EVICT foo`,
  'no replies': `CLIENT REPLY x|CLIENT REPLY SKIP|SET a 1|GET a|CLIENT REPLY SKIP|CLIENT REPLY SKIP|
    INCR a|INCR a|CLIENT REPLY OFF|INCR a|FOO|CLIENT REPLY SKIP|INCR a|INCR a|SUBSCRIBE c|
    UNSUBSCRIBE|UNSUBSCRIBE|CLIENT REPLY ON|GETDEL a|CLIENT REPLY OFF|RESET|PING`,
  'other clients': `CLIENT KILL a b|CLIENT KILL ID 0|CLIENT KILL ID 1 SKIPME|CLIENT KILL TYPE x|
    CLIENT KILL 127.0.0.1:1|CLIENT KILL ID 999999|CLIENT KILL TYPE master SKIPME maybe|
    CLIENT UNBLOCK x|CLIENT UNBLOCK 999999|CLIENT UNBLOCK 1 x|WAIT x 0|WAIT 0 x|WAIT 0 -1`,
  'keys of commands': `FOO a|PING a|GET a b|GET a|MSET a 1 b 2|BLPOP a b 0|EVAL x 2 a b c|EVAL x 0|
    LMPOP 3 a LEFT|BZMPOP 0 2 a b MIN|ZUNIONSTORE c 2 a b|SORT a BY store STORE b|XINFO STREAM a|
    XREADGROUP GROUP streams c STREAMS a b > >|XREAD COUNT 1 a|LMOVE a b LEFT LEFT`.replace(
    /(^|\|)\s*/g,
    '$1COMMAND GETKEYS ',
  ),
  settings: `CONFIG|CONFIG GET|CONFIG SET a|CONFIG SET foo bar|CONFIG SET databases 3|
    CONFIG SET notify-keyspace-events KEA|CONFIG GET notify-keyspace-events|CONFIG GET no-such|
    CONFIG SET notify-keyspace-events Q|CONFIG SET notify-keyspace-events nKm$g|
    CONFIG GET notify-keyspace-events|CONFIG SET notify-keyspace-events ""|HELLO 3|
    CONFIG GET save`,
  'settings for encodings': `CONFIG SET hash-max-ziplist-value 7 list-max-listpack-size -1|
    CONFIG GET hash-max-listpack-value|CONFIG GET list-max-ziplist-size|
    CONFIG SET list-compress-depth x|CONFIG GET set-max-intset-entries|CONFIG GET databases|
    CONFIG SET hash-max-ziplist-value 64 list-max-listpack-size -2|CONFIG SET constructor 1`,
  // Redis 7.2 omits the error for a wrong password if other replies are pending.
  greeting: `AUTH foo bar|AUTH x|AUTH default x|AUTH a b c|HELLO a|HELLO 4|HELLO 2 FOO|
    HELLO 2 AUTH a|HELLO 2 SETNAME|HELLO 3 AUTH default x SETNAME me|CLIENT GETNAME|HELLO|RESET|
    CLIENT GETNAME|HELLO`,
  'expiry for ever': `SET a 1 PX 9007199254740991|GET a|SET a 2 EX 9007199254740991|GET a|PERSIST a|
    PEXPIREAT a 9223372036854775807|EXPIREAT a 9223372036854775|EXPIREAT a 9223372036854776|
    PEXPIRE a 9223372036854775807|PEXPIRE a 4611686018427387903|GET a|EXPIRE a -9223372036854776|
    PEXPIRE a -9223372036854775807|GET a`,
  databases: 'SELECT 99|SELECT a|SELECT -1|SELECT 0|GET no-such-key|SELECT',
  'keys in databases': `FLUSHALL|SET a 0|SELECT 1|GET a|SET a 1|SET b 1|KEYS b*|SCAN 0 MATCH b|
    DBSIZE|SELECT 15|DBSIZE|RANDOMKEY|SELECT 1|MOVE b 15|COPY a c DB 15|FLUSHDB|SELECT 15|
    MGET a b c|RESET|GET a|FLUSHALL|SELECT 15|DBSIZE`,
  'databases in transactions': `MULTI|SET a 0|SELECT 2|SET a 2|SELECT 2|SELECT x|PING|SCAN 0|EXEC|
    GET a|MULTI|SELECT 0|DISCARD|GET a|WATCH a|SELECT 0|SET a 1|MULTI|GET a|EXEC|WATCH a|SELECT 2|
    WATCH a|SET a 3|MULTI|SELECT 0|EXEC|GET a|MULTI|INCR a|EXEC|FLUSHALL`,
  'wrong transactions': `MULTI|WATCH a|MULTI|PING|CLIENT FOO|EXEC|EXEC|DISCARD|MULTI|GET|EXEC|
    MULTI|EXEC 1|EXEC|MULTI|DISCARD|UNWATCH`,
  'mixed transactions': `MULTI|PING|ECHO a|SET a 1|CLIENT GETNAME|GET a|SCAN 0 MATCH a|PUBLISH a b|
    INCRBY a x|EXEC|MULTI|EXEC|MULTI|PING|EXEC|HELLO 3|MULTI|GET no-such-key|PING|EXEC`,
  'subscriber, RESP2': `SUBSCRIBE a b|PSUBSCRIBE x*|SUBSCRIBE a|PING|PING a|GET a|CLIENT ID|
    UNSUBSCRIBE b|UNSUBSCRIBE|PUNSUBSCRIBE|UNSUBSCRIBE|PUNSUBSCRIBE|PING|SUBSCRIBE|SUBSCRIBE c|
    RESET|PING`,
  pubsub: 'PUBSUB CHANNELS|PUBSUB NUMSUB a b|PUBSUB NUMPAT|PUBSUB FOO|PUBSUB|PUBLISH a b',
  cluster: 'ROLE|READONLY|READWRITE|CLUSTER SLOTS|CLUSTER INFO|CLUSTER',
  'inline commands': `|  |PING|SET a "x y\\x41\\n\\q"|GET a|SET 'a b' 'c\\'d'|GET "a b"|PING "a"b`,
  'no end of quotes': 'PING|GET "a|PING',
  'empty commands': 'PING|*0|*-1|PING',
  'wrong number of words': 'PING|*01|PING',
  'too many words': '*3000000000|PING',
  'wrong length': '*2|$3|GET|$-1|PING',
  'too long': '*1|$600000000|PING',
  'no length': '*2|$3|GET|:1|PING',
  'too long line': `PING|${'x'.repeat(70_000)}`,
  browser: 'POST / HTTP/1.1|Host: x||',
  'unknown commands': `FOO|foo a b c|GET|get a b|SET a|${'x'.repeat(200)} ${'y'.repeat(200)}`,
  'end in a command': 'PING|*2|$3|GET',
};

/** Further dialogues, which Redis 7.0 answers differently. */
export const DIALOGUES_OF_7_2: Readonly<Record<string, string>> = {
  'shard channels': `SPUBLISH a b|SUNSUBSCRIBE|SUBSCRIBE c|SSUBSCRIBE a b|SSUBSCRIBE a|GET a|
    UNSUBSCRIBE|PING|SUNSUBSCRIBE b|RESET|HELLO 3|SSUBSCRIBE a|PSUBSCRIBE *|SPUBLISH a hi|PING|
    PUBLISH a ho|PUBSUB SHARDCHANNELS|PUBSUB SHARDCHANNELS b*|PUBSUB CHANNELS|
    PUBSUB SHARDNUMSUB a b|PUBSUB NUMSUB a|SUNSUBSCRIBE|PUNSUBSCRIBE`,
  'subscriber, RESP3': `HELLO 3|SUBSCRIBE a|PSUBSCRIBE a*|PUBLISH a hi|GET no-such-key|PING|PING x|
    UNSUBSCRIBE a|PUNSUBSCRIBE|UNSUBSCRIBE|RESET|GET no-such-key`,
  'own messages of scripts': `HELLO 3|SUBSCRIBE a|EVAL "redis.call('publish', 'a', 1) return 2" 0`,
  'own messages of transactions': `HELLO 3|SUBSCRIBE a|MULTI|PING|PUBLISH a 1|PUBLISH a 2|EXEC|PING`,
  'numbers of scripts': `EVAL "return {redis.call('echo', 0.1), redis.call('echo', -0)}" 0|DEL n|
    EVAL "redis.call('incrby', 'n', 1e17) return redis.call('get', 'n')" 0|DEL n|
    EVAL "return {{double = 1e-7}, {double = 0/0}, {double = 2^63}, {double = -1/0}}" 0`,
  'blocking commands in scripts': `DEL l m|RPUSH l a b|EVAL "return redis.call('blpop', 'l', 0)" 0|
    EVAL "return redis.call('blmove', 'l', 'm', 'left', 'left', 0)" 0|
    EVAL "return {redis.call('brpop', 'l', 0), redis.call('bzpopmin', 'l', 0)}" 0|DEL m|
    EVAL "return {redis.call('brpoplpush', 'l', 'm', 0), redis.call('wait', 0, 0)}" 0`,
  libraries: `CLIENT SETINFO LIB-NAME a(b_v1)|CLIENT SETINFO lib-ver 1.0|CLIENT SETINFO lib-ver ""|
    CLIENT SETINFO Lib-Name "a b"|CLIENT SETINFO a b|CLIENT SETINFO a|CLIENT NO-TOUCH ON|
    CLIENT NO-TOUCH x|CLIENT LIST TYPE x|CLIENT LIST ID x|CLIENT LIST ID 999999|CLIENT KILL USER x|
    CLIENT KILL USER default ID 999999`,
  'waits for disks': `WAITAOF x 0 0|WAITAOF 2 0 0|WAITAOF 0 -1 0|WAITAOF 0 x 0|WAITAOF 0 0 x|
    WAITAOF 0 0 -1|WAITAOF 0 0`,
  'questions of tools': `ASKING|LOLWUT VERSION x|LATENCY HISTORY a|LATENCY RESET|FUNCTION LIST|
    MEMORY|MEMORY FOO|MEMORY USAGE|MEMORY USAGE a b|MEMORY USAGE no-such-key SAMPLES 0|
    MEMORY USAGE a SAMPLES x|MEMORY PURGE|MEMORY STATS x|CONFIG REWRITE|CONFIG SET save "" save ""|
    CONFIG GET set-max-listpack-entries|CONFIG GET set-max-ziplist*|CONFIG GET cluster-enabled|
    CONFIG GET hash-max-listpack-entries|COMMAND LIST x|COMMAND LIST FILTERBY x y|
    COMMAND LIST FILTERBY MODULE x|COMMAND LIST FILTERBY ACLCAT x|
    COMMAND LIST FILTERBY PATTERN HGETA*|CONFIG SET notify-keyspace-events KEAn|
    CONFIG GET notify-keyspace-events|CONFIG SET notify-keyspace-events ""`,
};

/**
 * Sends a dialogue, and returns all bytes that the server sends, without the connection's id and
 * the server's version.
 */
export async function converse(endpoint: Endpoint, dialogue: string): Promise<string> {
  const socket = connect({ ...endpoint, allowHalfOpen: true });
  const received: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => received.push(chunk));
  const lines = dialogue.split('|').map((line) => line.trimStart());
  socket.end(Buffer.from(lines.map((line) => `${line}\r\n`).join(''), 'latin1'));
  await once(socket, 'end');
  socket.destroy();
  return Buffer.concat(received)
    .toString('latin1')
    .replace(/(version\r\n)\$\d+\r\n[\d.]+/g, '$1…')
    .replace(/(id\r\n):\d+/g, '$1…');
}

/** Commands that cause key-space events. They run in this order. */
const CHANGES = `SET a 1|SET a 1 EX 100|INCR a|DECRBY a 3|APPEND a 1|SETRANGE a 1 x|SET b 1|
    INCRBYFLOAT b 1.5|EXPIRE b 100|PERSIST b|PERSIST b|RENAME b c|COPY c d|GETDEL c|GETEX d|
    GETEX d EX 100|GETEX d PERSIST|GETEX d PXAT 1|MSET x 1 y 2|MSETNX z 1|GETSET z 1|SETEX z 100 1|
    SETNX zz 1|SETNX zz 1|EXPIRE zz -1|DEL x y no-such-key|SET q 1 KEEPTTL|SETRANGE q 0 ""|
    APPEND q ""|RENAMENX q r|RENAME r r|GETSET r 3|MULTI|INCR r|UNLINK r|EXEC|SET r 1|
    SET e 1 PXAT 1|GET e|SELECT 12|SET m 1|MOVE m 3|SELECT 0|FLUSHALL`;

/** Returns the key-space events of some commands, as a subscriber gets them. Deletes all keys. */
export async function collectEvents(endpoint: Endpoint): Promise<string[]> {
  const [subscriber, writer] = [
    await RawClient.connect(endpoint),
    await RawClient.connect(endpoint),
  ];
  const send = (client: RawClient, line: string): Promise<Buffer[]> =>
    client.send([
      line
        .trim()
        .split(' ')
        .map((word) => Buffer.from(word === '""' ? '' : word)),
    ]);
  await send(writer, 'FLUSHALL');
  await send(writer, 'CONFIG SET notify-keyspace-events KEA');
  await send(subscriber, 'PSUBSCRIBE __key*');
  for (const change of CHANGES.split('|')) await send(writer, change);
  await send(writer, 'SET the-end x');
  const events: string[] = [];
  while (!events.at(-1)?.endsWith('\r\nthe-end\r\n')) {
    events.push(latin1((await subscriber.receive(1))[0]!));
  }
  // Turns the events off only now, because that drops those which a node has not sent yet.
  await send(writer, 'CONFIG SET notify-keyspace-events ""');
  subscriber.close();
  writer.close();
  return events;
}

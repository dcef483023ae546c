import type { Command } from '../../backend.js';
import type { CommandFacts } from '../../commands/command.js';
import { isWord } from '../../protocol/words.js';

/** The flags of a read, and those of a write, unless the table has others. */
const READS = 'RO access';
const CHANGES = 'RW access update';
const REPLACES = 'OW update';
const TAKES = 'RW access delete';

/** The flags of the first key, those of the further keys if they differ, and the commands. */
const TABLE: readonly (readonly [readonly string[], string])[] = [
  [['RO'], 'exists hexists hlen hstrlen llen memory object scard sismember strlen touch type'],
  [['RO'], 'watch xlen zcard'],
  [[READS], 'xreadgroup'],
  [['RW update'], 'expire expireat hmset hset lset persist pexpire pexpireat setrange xack xadd'],
  [['RW update'], 'geoadd xclaim xsetid zadd'],
  [['RW insert'], 'append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup'],
  [['RW delete'], 'hdel lrem ltrim srem xautoclaim xdel xtrim zrem zremrangebylex'],
  [['RW delete'], 'zremrangebyrank zremrangebyscore'],
  [['RM delete'], 'del unlink'],
  [['OW insert'], 'msetnx setnx'],
  [[REPLACES], 'mset psetex restore set setex'],
  [[TAKES], 'blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel lmpop lpop rpop spop zmpop'],
  [[TAKES], 'zpopmax zpopmin'],
  [
    [REPLACES, READS],
    'bitop sdiffstore sunionstore zdiffstore zinterstore zrangestore zunionstore',
  ],
  [['RW update', READS], 'sinterstore'],
  [[READS, REPLACES], 'copy georadius georadiusbymember sort'],
  [[REPLACES, READS], 'geosearchstore'],
  [['RW access'], 'pfcount'],
  [['RW access insert', READS], 'pfmerge'],
  [[TAKES, 'RW insert'], 'blmove brpoplpush lmove rpoplpush smove'],
  [[TAKES, REPLACES], 'rename'],
  [[TAKES, 'OW insert'], 'renamenx'],
];

const FLAGS = new Map(
  TABLE.flatMap(([flags, names]) => names.split(' ').map((name) => [name, flags] as const)),
);

/** Returns what a command does with its key number `at`, for `COMMAND GETKEYSANDFLAGS`. */
export function flagsOfKey(command: CommandFacts, words: Command, at: number): readonly string[] {
  const flags = flagsByOptions(command.name, words) ?? FLAGS.get(command.name);
  const usual = 'isWrite' in command && command.isWrite ? CHANGES : READS;
  return (flags?.at(at === 0 ? 0 : -1) ?? usual).split(' ');
}

function flagsByOptions(name: string, words: Command): readonly string[] | undefined {
  const has = (option: string, from: number): boolean =>
    words.some((word, at) => at >= from && isWord(word, option));
  if (name === 'set' && has('get', 3)) return [CHANGES];
  if (name === 'bitfield' && !has('set', 2) && !has('incrby', 2)) return [READS];
  if (name !== 'xgroup') return undefined;
  if (isWord(words[1]!, 'setid')) return ['RW update'];
  return isWord(words[1]!, 'destroy') || isWord(words[1]!, 'delconsumer')
    ? ['RW delete']
    : undefined;
}

const EXPIRY = 'EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds';
const WHEN = '[NX|XX|GT|LT]';
const SCAN = 'cursor [MATCH pattern] [COUNT count]';
const SIDES = 'source destination (LEFT|RIGHT) (LEFT|RIGHT)';
const LIMIT = '[LIMIT offset count]';
const RANGE = `start stop [BYSCORE|BYLEX] [REV] ${LIMIT}`;
const COMBINE = 'numkeys key... [WEIGHTS weight...] [AGGREGATE (SUM|MIN|MAX)]';
const SORT = `key [BY pattern] ${LIMIT} [GET pattern]... [ASC|DESC] [ALPHA]`;
const TRIM = '(MAXLEN|MINID) [=|~] threshold [LIMIT count]';
const READ = '[COUNT count] [BLOCK milliseconds]';
const OVERFLOW = 'OVERFLOW (WRAP|SAT|FAIL)';
const CLAIM = '[IDLE milliseconds] [TIME unix-time-milliseconds] [RETRYCOUNT count]';
const UNIT = '(M|KM|FT|MI)';
const FIRST = '[ASC|DESC] [COUNT count [ANY]]';
const WITH = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const RADIUS = `radius ${UNIT} ${WITH} ${FIRST}`;
const AREA = `(FROMMEMBER member|FROMLONLAT longitude latitude) (BYRADIUS radius ${UNIT}|BYBOX width height ${UNIT}) ${FIRST}`;

/**
 * Commands and their arguments. Words in capitals are sent as they are. `[]` is optional, `()`
 * groups, `|` separates choices, and `...` repeats.
 */
const TABLE = `
get getdel strlen incr decr type ttl pttl expiretime pexpiretime persist llen scard: key
dump: key [REDIS6]
smembers hgetall hkeys hvals hlen zcard xlen xinfo|groups: key
object|encoding object|freq object|idletime object|refcount: key
mget del unlink exists touch watch sdiff sinter sunion pfcount: key...
set: key value [NX|XX|IFEQ value] [GET] [${EXPIRY}|KEEPTTL]
getex: key [${EXPIRY}|PERSIST]
delex: key [IFEQ value|IFNE value]
append getset setnx: key value
mset msetnx: (key value)...
setex: key seconds value
psetex: key milliseconds value
incrby decrby incrbyfloat: key amount
getrange substr lrange ltrim zremrangebyrank: key start stop
setrange setbit: key offset value
getbit: key offset
lcs: key key [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]
bitcount: key [start end [BYTE|BIT]]
bitpos: key bit [start [end [BYTE|BIT]]]
bitop: (AND|OR|XOR|NOT) destination key...
bitfield: key [GET type offset|SET type offset value|INCRBY type offset amount|${OVERFLOW}]...
bitfield_ro: key [GET type offset]...
expire: key seconds ${WHEN}
pexpire: key milliseconds ${WHEN}
expireat: key unix-time-seconds ${WHEN}
pexpireat: key unix-time-milliseconds ${WHEN}
rename renamenx rpoplpush: source destination
copy: source destination [DB database] [REPLACE]
move: key database
restore: key milliseconds payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]
keys: pattern
scan: ${SCAN} [TYPE type]
hscan sscan zscan: key ${SCAN}
sort: ${SORT} [STORE destination]
sort_ro: ${SORT}
flushall flushdb script|flush function|flush: [ASYNC|SYNC]
hget hexists hstrlen: key field
hdel hmget: key field...
hset hmset: key (field value)...
hsetnx: key field value
hincrby hincrbyfloat: key field amount
hrandfield: key [count [WITHVALUES]]
lpush rpush lpushx rpushx: key element...
lpop rpop spop srandmember zpopmin zpopmax: key [count]
blpop brpop bzpopmin bzpopmax: key... timeout
brpoplpush: source destination timeout
lmove: ${SIDES}
blmove: ${SIDES} timeout
lmpop: numkeys key... (LEFT|RIGHT) [COUNT count]
blmpop: timeout numkeys key... (LEFT|RIGHT) [COUNT count]
lindex: key index
lset: key index element
lrem: key count element
linsert: key (BEFORE|AFTER) pivot element
lpos: key element [RANK rank] [COUNT count] [MAXLEN length]
sadd srem smismember zrem zmscore: key member...
sismember zscore: key member
smove: source destination member
sdiffstore sinterstore sunionstore: destination key...
sintercard zintercard: numkeys key... [LIMIT limit]
zadd: key [NX|XX] [GT|LT] [CH] [INCR] (score member)...
zincrby: key amount member
zrank zrevrank: key member [WITHSCORE]
zcount zlexcount zremrangebyscore zremrangebylex: key min max
zrange: key ${RANGE} [WITHSCORES]
zrangestore: destination source ${RANGE}
zrevrange: key start stop [WITHSCORES]
zrangebyscore: key min max [WITHSCORES] ${LIMIT}
zrevrangebyscore: key max min [WITHSCORES] ${LIMIT}
zrangebylex: key min max ${LIMIT}
zrevrangebylex: key max min ${LIMIT}
zrandmember: key [count [WITHSCORES]]
zmpop: numkeys key... (MIN|MAX) [COUNT count]
bzmpop: timeout numkeys key... (MIN|MAX) [COUNT count]
zunion zinter: ${COMBINE} [WITHSCORES]
zunionstore zinterstore: destination ${COMBINE}
zdiff: numkeys key... [WITHSCORES]
zdiffstore: destination numkeys key...
xadd: key [NOMKSTREAM] [${TRIM}] (*|id) (field value)...
xtrim: key ${TRIM}
xdel: key id...
xack: key group id...
xrange: key start end [COUNT count]
xrevrange: key end start [COUNT count]
xread: ${READ} STREAMS key... id...
xreadgroup: GROUP group consumer ${READ} [NOACK] STREAMS key... id...
xpending: key group [[IDLE milliseconds] start end count [consumer]]
xclaim: key group consumer min-idle id... ${CLAIM} [FORCE] [JUSTID] [LASTID id]
xautoclaim: key group consumer min-idle start [COUNT count] [JUSTID]
xsetid: key id [ENTRIESADDED count] [MAXDELETEDID id]
xgroup|create: key group (id|$) [MKSTREAM] [ENTRIESREAD count]
xgroup|setid: key group (id|$) [ENTRIESREAD count]
xgroup|destroy xinfo|consumers: key group
xgroup|createconsumer xgroup|delconsumer: key group consumer
xinfo|stream: key [FULL [COUNT count]]
pfadd: key [element]...
pfmerge: destination [source]...
geoadd: key [NX|XX] [CH] (longitude latitude member)...
geopos geohash: key [member]...
geodist: key member member [M|KM|FT|MI]
geosearch: key ${AREA} ${WITH}
geosearchstore: destination source ${AREA} [STOREDIST]
georadius: key longitude latitude ${RADIUS} [STORE key|STOREDIST key]
georadius_ro: key longitude latitude ${RADIUS}
georadiusbymember: key member ${RADIUS} [STORE key|STOREDIST key]
georadiusbymember_ro: key member ${RADIUS}
eval eval_ro: script numkeys [key]... [argument]...
evalsha evalsha_ro: sha1 numkeys [key]... [argument]...
script|load: script
script|exists: sha1...
script|debug: NO
publish spublish: channel message
subscribe ssubscribe: channel...
unsubscribe sunsubscribe pubsub|numsub pubsub|shardnumsub: [channel]...
psubscribe: pattern...
punsubscribe: [pattern]...
pubsub|channels pubsub|shardchannels: [pattern]
select: database
replicaof slaveof: NO ONE
swapdb: database database
auth: [user] token
hello: [protocol [AUTH user token] [SETNAME name]]
ping: [message]
echo: message
info: [section]...
wait: replicas timeout
waitaof: local replicas timeout
memory|usage: key [SAMPLES count]
config|get: pattern...
config|set: (name value)...
slowlog|get: [count]
command|info command|docs: [command]...
command|getkeys command|getkeysandflags: command [argument]...
acl|cat: [category]
client|setname: name
client|list: [TYPE type|ID id...]
client|kill: (address|(ID id|TYPE type|USER user|ADDR address|LADDR address|SKIPME (YES|NO))...)
client|unblock: id [TIMEOUT|ERROR]
client|pause: milliseconds [WRITE|ALL]
client|reply: (ON|OFF|SKIP)
client|caching: (YES|NO)
client|tracking: (ON|OFF) [REDIRECT id] [PREFIX prefix]... [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
`;

let byName: ReadonlyMap<string, string> | undefined;

/** Returns the arguments of a command, such as `xinfo|groups`, in the notation of the table. */
export function syntaxOf(name: string): string {
  byName ??= new Map(
    TABLE.split('\n').flatMap((line) => {
      const [names, syntax = ''] = line.split(': ');
      return names!.split(' ').map((one) => [one, syntax] as const);
    }),
  );
  return byName.get(name) ?? '';
}

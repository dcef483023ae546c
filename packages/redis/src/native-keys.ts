import { latin1 } from '@dle/common/internal';

/*
 * The tables, queues and machines of `@dle/client` have ordinary keys in database 0: see FORMAT.md
 * of `@dle/protocol`.
 * A Redis client may have keys of its own that begin alike, so the whole form of a key counts.
 */

const OF_TABLE = /^(table\/[^/]+\/)(definition$|record\/|by\/[^/]+\/|build\/[^/]+$)/;
const DEFINITION = /^\{"format":\d+,"key":\[/;
const POSITION = String.raw`\d{17}(\.\d+)?`;
const OF_QUEUE = new RegExp(
  String.raw`^queue/[^/]+/((ready|failed|held/.+)/${POSITION}|due/\d{16}(\.\d+)?|owner/(worker|timer)-.+)$`,
  's',
);
const OF_MACHINE = /^machine\/[^/]+\/((log|answers)\/\d{16}\/\d{16}|part\/[^/]+\/\d+)$/;
const JOB_ID = /^queue\/[^/]+\/id\//;
const JOB_ID_VALUE = new RegExp(String.raw`^(${POSITION}|done \d+|)$`);
const PAUSED = /^queue\/[^/]+\/paused$/;
const MACHINE_FACT = /^(machine\/[^/]+\/)(id|unsaved|head|differs|skip)$/;
const FACT_VALUES: Readonly<Record<string, RegExp>> = {
  id: /^1$/,
  unsaved: /^\d+$/,
  head: /^\{.*"parts":/,
  differs: /^\{"revision":\d+,"command":/,
  skip: /^\[\["\d{16}\/\d{16}",/,
};
/** How many bytes at the start of a value are matched to recognize its form. */
const FORM_BYTES = 1_024;
const [M, Q, T] = [109, 113, 116];

/** Returns all keys that `isNativeKey` may read for the key `name`, as Latin-1 text. */
export function keysReadFor(name: string): string[] {
  const table = OF_TABLE.exec(name)?.[1];
  if (table !== undefined) return [`${table}definition`];
  const machine = MACHINE_FACT.exec(name)?.[1];
  if (machine !== undefined) return [name, `${machine}id`, `${machine}unsaved`];
  return /^(queue|machine)\//.test(name) ? [name] : [];
}

/**
 * Whether a key belongs to a table, a queue or a machine. `read` returns the value of a key, or
 * undefined if it is missing or certainly that of a Redis client.
 */
export function isNativeKey(
  key: Uint8Array,
  read: (key: Uint8Array) => Uint8Array | undefined,
): boolean {
  if (key[0] !== M && key[0] !== Q && key[0] !== T) return false;
  const name = latin1(key);
  if (OF_QUEUE.test(name) || OF_MACHINE.test(name)) return read(key) !== undefined;
  const holds = (key: Uint8Array, form: RegExp): boolean => {
    const value = read(key);
    return value !== undefined && form.test(latin1(value.subarray(0, FORM_BYTES)));
  };
  const table = OF_TABLE.exec(name)?.[1];
  if (table !== undefined) return holds(Buffer.from(`${table}definition`, 'latin1'), DEFINITION);
  if (JOB_ID.test(name)) return holds(key, JOB_ID_VALUE);
  if (PAUSED.test(name)) return holds(key, /^$/);
  const [, prefix, fact] = MACHINE_FACT.exec(name) ?? [];
  if (fact === undefined || !holds(key, FACT_VALUES[fact]!)) return false;
  return ['id', 'unsaved'].every((one) =>
    holds(Buffer.from(prefix + one, 'latin1'), FACT_VALUES[one]!),
  );
}

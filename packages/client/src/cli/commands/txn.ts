import {
  bytesToJson,
  EXIT_NOT_MET,
  operand,
  readWholeText,
  switchOption,
  tsvWriter,
} from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import type { CommandModule } from 'yargs';
import type { Bytes } from '../../base/bytes.js';
import type { Txn, TxnOperation, TxnResult } from '../../kv/txn.js';
import type { TxnAnswer } from '../../kv/writes.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';

interface TxnArguments extends ClusterArguments {
  readonly txn: string;
  readonly json: boolean;
}

export const txnCommand: CommandModule<ClusterArguments, TxnArguments> = {
  command: 'txn <txn>',
  describe: 'Test and change several keys in one step',
  builder: (yargs) =>
    yargs
      .positional('txn', operand('JSON, or a file that holds it; - reads standard input'))
      .option('json', switchOption('Print {"succeeded":…,"revision":…,"results":[…]}'))
      .example([
        [`$0 txn '{"do":[{"put":"a","value":"1"},{"del":"b"}]}'`, ''],
        [`$0 txn order.json`, ''],
      ])
      .epilogue(
        'The JSON has up to three lists: {"if":[…],"do":[…],"else":[…]}. "do" is done if all tests ' +
          'of "if" are met, and else "else" is done, and the exit code is 3.\n\n' +
          'Tests: {"key":"a","value":"1"}, {"key":"a","revision":12}, {"key":"a","absent":true}, ' +
          '{"key":"a","exists":true}, {"range":{"prefix":"a/"},"absent":true}, ' +
          '{"held":{"key":"lock","token":17}}.\n\n' +
          'Operations: {"put":"a","value":"1","ttlMs":60000}, {"del":"a"}, {"get":"a"}, ' +
          '{"increment":"n","by":2}, {"deleteRange":{"prefix":"tmp/"}}, ' +
          '{"touch":"a","ttlMs":60000}, {"append":"log/","value":"1"}, ' +
          '{"move":"todo/","to":"done/"}.\n\n' +
          'Keys and values are strings, or {"base64":"…"} for any bytes.',
      ),
  async handler(options) {
    const { txn: source, json } = options;
    const isInline = /^\s*(?:[{[]|$)/.test(source);
    const txn = parseTxn(isInline ? source : await readWholeText(source));
    refuseEmptyPrefix(txn);
    const answer = await withClient(options, (client) => client.txn(txn));
    process.stdout.write(json ? jsonOf(answer) : textOf(answer, txn));
    if (!answer.succeeded) process.exitCode = EXIT_NOT_MET;
  },
};

/** Parses JSON. The client validates the content. */
function parseTxn(text: string): Txn {
  try {
    return JSON.parse(text, (_, part) => (isBase64(part) ? bytesOfBase64(part.base64) : part));
  } catch (cause) {
    if (cause instanceof DleError) throw cause;
    const why = Error.isError(cause) ? cause.message : cause;
    throw new DleError('DLE_INVALID_ARGUMENT', `the transaction is not JSON: ${why}`, { cause });
  }
}

/**
 * Refuses a `deleteRange` with an empty prefix, which would delete all keys. A shell variable that
 * is not set leaves such a prefix.
 */
function refuseEmptyPrefix(txn: Txn | null): void {
  for (const operation of [txn?.do, txn?.else].flat()) {
    const { prefix } = (operation as { deleteRange?: { prefix?: unknown } })?.deleteRange ?? {};
    if (prefix !== '') continue;
    const message = 'the prefix of deleteRange is empty; write "deleteRange":{} to delete all keys';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
}

function isBase64(part: unknown): part is { base64: unknown } {
  return typeof part === 'object' && part !== null && Object.keys(part).join() === 'base64';
}

function bytesOfBase64(text: unknown): Uint8Array {
  const bytes = typeof text === 'string' ? Buffer.from(text, 'base64') : undefined;
  if (bytes?.toString('base64') === text) return bytes as Uint8Array;
  const message = 'base64 must be text of the standard alphabet, padded';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function jsonOf({ succeeded, revision, results }: TxnAnswer): string {
  const shown = results.map((result) =>
    typeof result === 'object'
      ? {
          ...result,
          ...(result.key && { key: bytesToJson(result.key) }),
          value: result.value && bytesToJson(result.value),
        }
      : result,
  );
  return `${JSON.stringify({ succeeded, revision, results: shown })}\n`;
}

/** Returns a line that says whether the tests were met, and one for each result. */
function textOf({ succeeded, revision, results }: TxnAnswer, txn: Txn): string {
  const operations = (succeeded ? txn.do : txn.else) ?? [];
  const lines = results.map((result, at) => lineOf(operations[at]!, result));
  return `${succeeded ? 'done' : 'tests not met'} at revision ${revision}\n${lines.join('')}`;
}

/** Formats a result as `key<TAB>result`, with the escapes of `dle dump`. */
function lineOf(operation: TxnOperation, result: TxnResult): string {
  const [key, value] = describe(operation, result);
  const line = tsvWriter.format({ key: Buffer.from(key), value: Buffer.from(value) });
  return Buffer.from(line).toString();
}

function describe(operation: TxnOperation, result: TxnResult): readonly [Bytes, Bytes] {
  if ('put' in operation) return [operation.put, 'stored'];
  if ('del' in operation) return [operation.del, result === true ? 'deleted' : 'not found'];
  if ('touch' in operation) return [operation.touch, result === true ? 'touched' : 'not found'];
  if ('increment' in operation) return [operation.increment, `${result}`];
  if ('append' in operation) return [operation.append, 'stored'];
  if ('move' in operation) {
    const key = typeof result === 'object' ? result.key : undefined;
    return [operation.move, key ?? 'not found'];
  }
  if ('get' in operation) {
    const value = typeof result === 'object' ? result.value : undefined;
    return [operation.get, value ?? 'not found'];
  }
  return ['deleteRange', `${result} deleted`];
}

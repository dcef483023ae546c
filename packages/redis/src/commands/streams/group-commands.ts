import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { Refusal, refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { integerIn } from '../arguments.js';
import { type KeyCommand, write } from '../command.js';
import { SECOND_WORD, withSubcommands } from '../subcommands.js';
import { Group } from './group.js';
import { boundIn, idIn, isSign, MIN_ID } from './ids.js';
import { Stream, UNKNOWN } from './stream.js';
import { badSubcommand, noGroup, shown } from './words.js';

const NO_STREAM = refusal(
  'The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use ' +
    'the MKSTREAM option to create an empty stream automatically.',
);
const NEGATIVE_READ = refusal('value for ENTRIESREAD must be positive or -1');
const GROUP_EXISTS = new Refusal('BUSYGROUP Consumer Group name already exists');

export const GROUP_COMMAND: KeyCommand = withSubcommands(
  write,
  'xgroup',
  [
    write('create', -5, SECOND_WORD, create),
    write('setid', -5, SECOND_WORD, setId),
    write('destroy', 4, SECOND_WORD, destroy),
    write('createconsumer', 5, SECOND_WORD, createConsumer),
    write('delconsumer', 5, SECOND_WORD, deleteConsumer),
  ],
  [
    'CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]',
    'SETID <key> <group> <id|$> [ENTRIESREAD <count>]',
    'DESTROY <key> <group>',
    'CREATECONSUMER <key> <group> <consumer>',
    'DELCONSUMER <key> <group> <consumer>',
  ],
);

/** Returns the group that the words of a subcommand name. @throws Refusal */
export function groupOf(stream: Stream, words: Command): Group {
  const group = Group.find(stream, words[3]!);
  if (group !== undefined) return group;
  throw noGroup(`No such consumer group '${shown(words[3]!)}' for key name '${shown(words[2]!)}'`);
}

function streamOf(words: Command, keyspace: Keyspace): Stream {
  const stream = Stream.find(keyspace, words[2]!);
  if (stream === undefined) throw NO_STREAM;
  return stream;
}

function optionsOf(words: Command, isCreate: boolean): { creates: boolean; entriesRead: number } {
  const options = { creates: false, entriesRead: UNKNOWN };
  for (let at = 5; at < words.length; at++) {
    if (isCreate && isWord(words[at]!, 'mkstream')) options.creates = true;
    else if (isWord(words[at]!, 'entriesread') && at + 1 < words.length) {
      options.entriesRead = integerIn(words[++at]!);
      if (options.entriesRead < UNKNOWN) throw NEGATIVE_READ;
    } else throw badSubcommand(words);
  }
  return options;
}

function create(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const { creates, entriesRead } = optionsOf(words, true);
  const found = creates ? Stream.find(keyspace, words[2]!) : streamOf(words, keyspace);
  if (words.length > 8) throw badSubcommand(words);
  const id = isSign(words[4]!, '$') ? (found?.lastId ?? MIN_ID) : idIn(words[4]!);
  if (Group.find(found, words[3]!) !== undefined) throw GROUP_EXISTS;
  const stream = found ?? Stream.create(keyspace, words[2]!);
  new Group(stream, latin1(words[3]!)).moveTo(id, entriesRead);
  stream.save('xgroup-create');
  return to.ok();
}

function setId(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const { entriesRead } = optionsOf(words, false);
  const stream = streamOf(words, keyspace);
  const group = groupOf(stream, words);
  if (words.length > 7) throw badSubcommand(words);
  group.moveTo(isSign(words[4]!, '$') ? stream.lastId : boundIn(words[4]!), entriesRead);
  stream.save('xgroup-setid');
  return to.ok();
}

function destroy(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const group = Group.find(streamOf(words, keyspace), words[3]!);
  if (group === undefined) return to.integer(0);
  group.destroy();
  group.stream.save('xgroup-destroy');
  return to.integer(1);
}

function createConsumer(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const group = groupOf(streamOf(words, keyspace), words);
  const consumer = latin1(words[4]!);
  if (group.hasConsumer(consumer)) return to.integer(0);
  group.see(consumer, false);
  group.stream.save();
  return to.integer(1);
}

function deleteConsumer(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const group = groupOf(streamOf(words, keyspace), words);
  const consumer = latin1(words[4]!);
  if (!group.hasConsumer(consumer)) return to.integer(0);
  const dropped = group.deleteConsumer(consumer);
  group.stream.save('xgroup-delconsumer');
  return to.integer(dropped);
}

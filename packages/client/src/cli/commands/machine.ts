import { operand } from '@dle/cli-kit/internal';
import type { Argv, CommandModule } from 'yargs';
import { resolveDifference, skipCommand } from '../../replicate/operator-calls.js';
import { type ClusterArguments, withClient } from '../cluster-options.js';
import { numberOf } from '../common-options.js';

interface MachineArguments extends ClusterArguments {
  readonly name: string;
}

interface SkipArguments extends MachineArguments {
  readonly revision: string;
  readonly number: string | undefined;
}

const NAME = operand('Name of the machine');

const skip: CommandModule<ClusterArguments, SkipArguments> = {
  command: 'skip <name> <revision> [number]',
  describe: 'Let all replicas leave out a command that stops each of them',
  builder: (yargs) =>
    yargs
      .positional('name', NAME)
      .positional('revision', operand('The revision that the error of the replicas names'))
      .positional('number', {
        describe: 'The command that it names, if the revision has several',
        type: 'string',
      })
      .example('$0 machine skip orders 5127 2', '') as unknown as Argv<SkipArguments>,
  async handler(options) {
    const revision = numberOf('the revision')(options.revision);
    const number = options.number === undefined ? undefined : numberOf('number')(options.number);
    await withClient(options, (client) => skipCommand(client, options.name, revision, number));
    process.stdout.write(
      `command ${number ?? 1} of revision ${revision} is skipped: start the replicas again\n`,
    );
  },
};

const resolve: CommandModule<ClusterArguments, MachineArguments> = {
  command: 'resolve <name>',
  describe: 'Let replicas that have differed take snapshots again; replace the wrong ones first',
  builder: (yargs) =>
    yargs
      .positional('name', NAME)
      .example('$0 machine resolve orders', '') as unknown as Argv<MachineArguments>,
  async handler(options) {
    const hasDiffered = await withClient(options, (client) =>
      resolveDifference(client, options.name),
    );
    process.stdout.write(
      hasDiffered
        ? 'the replicas take snapshots again\n'
        : 'no replica has reported a difference\n',
    );
  },
};

export const machineCommand: CommandModule<ClusterArguments, ClusterArguments> = {
  command: 'machine <command>',
  describe: 'Repair a replicated state machine',
  builder: (yargs) => yargs.command(skip).command(resolve).demandCommand(1),
  handler: () => {},
};

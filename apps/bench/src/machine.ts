import { cpus } from 'node:os';
import { isInMemory } from './data-directory.js';
import { RawDisk } from './raw-disk.js';
import { milliseconds } from './table.js';

/** Properties of the machine that affect the figures. */
export interface Machine {
  readonly cpus: number;
  readonly cpuModel: string;
  readonly node: string;
  readonly platform: string;
  /** Median time to write and flush one record, in milliseconds. */
  readonly fdatasyncMedianMs: number;
  /** Whether the data was in memory, where flushes are free and protect nothing. */
  readonly inMemory: boolean;
}

export function describeMachine(directory: string): Machine {
  const processors = cpus();
  const disk = new RawDisk(directory, 1);
  try {
    return {
      cpus: processors.length,
      cpuModel: processors[0]?.model.trim() ?? 'unknown',
      node: process.versions.node,
      platform: `${process.platform} ${process.arch}`,
      fdatasyncMedianMs: disk.flushMedianMs(),
      inMemory: isInMemory(directory),
    };
  } finally {
    disk.close();
  }
}

export function machineInWords(machine: Machine): string {
  const disk = machine.inMemory
    ? 'the data is in MEMORY, where flushes are free: choose a disk with --data-dir'
    : `a write and its fdatasync take ${milliseconds(machine.fdatasyncMedianMs)} ms`;
  return `${machine.cpus} × ${machine.cpuModel}, Node ${machine.node}, ${machine.platform}; ${disk}`;
}

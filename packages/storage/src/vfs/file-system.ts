import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { nativeBinding } from '../native/native.js';
import { giveToOwnerOf } from './owner.js';
import { errorOf } from './system-error.js';

/**
 * `f_type` of local file systems, which only one machine can write to: ext, XFS, btrfs, tmpfs,
 * ramfs, overlay, ZFS, F2FS, bcachefs, FAT, exFAT, NTFS.
 */
const OF_ONE_MACHINE = new Set([
  0xef53, 0x58465342, 0x9123683e, 0x01021994, 0x858458f6, 0x794c7630, 0x2fc12fc1, 0xf2f52010,
  0xca451a4e, 0x4d44, 0x2011bab0, 0x7366746e,
]);

/**
 * `f_type` of file systems that count free space in units of `f_bsize`: ZFS, NFS, SMB (two), Ceph,
 * Lustre, GPFS, BeeGFS.
 */
const COUNTS_LARGE_BLOCKS = new Set([
  0x2fc12fc1, 0x6969, 0xff534d42, 0xfe534d42, 0x00c36400, 0x0bd00bd0, 0x47504653, 0x19830326,
]);
const USUAL_BLOCK_BYTES = 4096;

/** Whether the file system is copy-on-write: btrfs, ZFS, bcachefs. */
export function copiesOnWrite(directory: string): boolean {
  return [0x9123683e, 0x2fc12fc1, 0xca451a4e].includes(typeOf(directory));
}

/** Whether only this machine can write to the file system. False if that is unknown. */
export function isOfOneMachine(directory: string): boolean {
  return OF_ONE_MACHINE.has(typeOf(directory));
}

/** Returns 0 if the type is unknown. */
function typeOf(directory: string): number {
  try {
    return fs.statfsSync(directory).type >>> 0;
  } catch {
    return 0;
  }
}

/**
 * Returns the free space in bytes. The system counts it in fragments, whose size Node does not
 * report. A FUSE file system, such as a shared folder of a virtual machine, may report blocks of 1
 * MiB and count in units of 4 KiB. Without the addon, 4 KiB is assumed, because an estimate that is
 * too low is safer. Throws system errors.
 */
export function freeBytesOf(directory: string): number {
  const free = nativeBinding()?.freeBytes(directory);
  if (free !== undefined) {
    if (free >= 0) return free;
    throw errorOf(-free, 'statvfs');
  }
  const { type, bavail, bsize } = fs.statfsSync(directory);
  const isExact = process.platform !== 'linux' || COUNTS_LARGE_BLOCKS.has(type >>> 0);
  return bavail * (isExact ? bsize : Math.min(bsize, USUAL_BLOCK_BYTES));
}

const PRIVATE_DIRECTORY = 0o700;
const PRIVATE_FILE = 0o600;
const READ_AND_WRITE = 0o666;
/** The bits of a directory that is set up for a group: setgid, and all rights of the group. */
const FOR_GROUP = 0o2070;

/** Returns the mode for a new directory in `parent`: for its group, or only for the owner. */
export function directoryModeIn(parent: string): number {
  return PRIVATE_DIRECTORY | ((modeOf(parent) & FOR_GROUP) === FOR_GROUP ? FOR_GROUP : 0);
}

/** Returns the bits of the mode that let the group and others write `directory`. */
export function writersOf(directory: string): number {
  return modeOf(directory) & 0o022;
}

/** Returns 0 if the mode is unknown. The call that needs the file will report the error. */
function modeOf(path: string): number {
  try {
    return fs.statSync(path).mode;
  } catch {
    return 0;
  }
}

/**
 * The modes of new files, independent of the umask. They are for the same users as a new directory.
 * In an existing store, new files get the mode of the segments, so that a group which reads them
 * can continue.
 */
export class FileModes {
  readonly #known = new Map<string, number>();

  /** Returns the mode for new files in `directory`. */
  of(directory: string): number {
    return this.#known.getOrInsertComputed(directory, fileModeIn);
  }
}

function fileModeIn(directory: string): number {
  try {
    const segment = fs.readdirSync(directory).find((name) => name.endsWith('.segment'));
    const mode =
      segment === undefined ? directoryModeIn(directory) : modeOf(join(directory, segment));
    return (mode & READ_AND_WRITE) | PRIVATE_FILE;
  } catch {
    // The creation of the file will report the error.
    return PRIVATE_FILE;
  }
}

/** Creates a file and opens it for reading and writing. Throws system errors. */
export function createFile(path: string, mode: number): number {
  const descriptor = fs.openSync(path, 'wx+', mode);
  try {
    fs.fchmodSync(descriptor, mode);
  } catch {
    // The file system does not support modes.
  }
  giveToOwnerOf(dirname(path), descriptor);
  return descriptor;
}

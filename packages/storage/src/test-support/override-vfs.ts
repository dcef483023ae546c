import type { Vfs, VfsFile } from '../vfs/vfs.js';

/**
 * Returns `vfs` with some of its methods replaced, to check that a test detects a faulty
 * implementation.
 */
export function overrideVfs(
  vfs: Vfs,
  changes: Partial<Vfs>,
  changeFile: (file: VfsFile) => VfsFile = (file) => file,
): Vfs {
  const own: Partial<Vfs> = {
    openSync: (path, options) => changeFile(vfs.openSync(path, options)),
    createSync: (path) => changeFile(vfs.createSync(path)),
    ...changes,
  };
  return Object.assign(Object.create(boundMethods(vfs)), own);
}

/** Returns `file` with another implementation of `datasync`. */
export function withFlush(file: VfsFile, datasync: () => Promise<void>): VfsFile {
  return Object.assign(Object.create(boundMethods(file)), { datasync });
}

/** Returns an object with the methods of `target`, bound to it, for use as a prototype. */
export function boundMethods(target: object): object {
  return new Proxy(target, {
    get: (object, name) => {
      const value = Reflect.get(object, name, object);
      return typeof value === 'function' ? value.bind(object) : value;
    },
  });
}

// Opens the store in the given directory without root privileges, and prints the error.
import { LogStore } from '../../dist/index.js';
import { nativeBinding } from '../../dist/internal.js';

// The other user may have no right to read the files of the package.
nativeBinding();
if (process.geteuid() === 0) process.seteuid(65_534);
await LogStore.open(process.argv[2]).catch(({ code, message }) => {
  console.log(`${code}: ${message}`);
});

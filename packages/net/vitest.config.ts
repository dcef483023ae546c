import { packageTests, projectTests } from '../../vitest.shared.ts';

// Some tests measure the memory of their process, which the garbage of other files would distort.
const project = (name: string, mode: string, exclude: string[] = []) =>
  projectTests({
    name,
    root: import.meta.dirname,
    exclude,
    isolate: true,
    env: { DLE_DIRECT_IO: mode },
  });

// A quick run takes only the last project.
export default packageTests({
  projects: [project('streams', '0', ['test/sockets/direct-io.test.ts']), project('direct', '1')],
});

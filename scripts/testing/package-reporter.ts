/** A reporter for Vitest that prints a line for each package, and failures in full. */
import { basename, relative } from 'node:path';
import { DefaultReporter, type TestModule, type TestSpecification, type Vitest } from 'vitest/node';
import { count, resultOf } from './results.ts';

/** After this time without a line, the reporter shows how far a package is. */
const PROGRESS_MS = 120_000;

export class PackageReporter extends DefaultReporter {
  readonly #packages = new Map<string, { files: number; ended: TestModule[] }>();
  #lastLineAt = 0;
  #lastPackageAt = 0;

  constructor() {
    super({ summary: false, silent: 'passed-only' });
  }

  /** Leaves out the banner of Vitest. */
  override onInit(vitest: Vitest): void {
    this.ctx = vitest;
  }

  override onTestRunStart(files: readonly TestSpecification[]): void {
    this.#lastLineAt = this.#lastPackageAt = performance.now();
    for (const { project } of files) {
      this.#packages.getOrInsert(project.config.root, { files: 0, ended: [] }).files++;
    }
  }

  override printTestModule(module: TestModule): void {
    const { root } = module.project.config;
    const state = this.#packages.get(root);
    if (state === undefined) return;
    const { files, ended } = state;
    ended.push(module);
    const name = basename(root);
    const now = performance.now();
    // A failure is named at once, because its details follow only at the end, which can be many
    // minutes away, and not at all if the run hangs.
    if (!module.ok()) this.log(`FAIL  ${relative(this.ctx.config.root, module.moduleId)}`);
    for (const test of module.children.allTests('failed')) {
      const [reason] = (test.result().errors?.[0]?.message ?? '').split('\n');
      this.log(`        ${test.fullName}: ${reason}`);
    }
    if (ended.length === files) {
      const { passed, failures } = count(ended.map(resultOf), root);
      const [mark, failed] = failures.length ? ['FAIL', `, ${failures.length} failed`] : ['ok', ''];
      const text = `${name}: ${passed} passed${failed}`;
      const seconds = String(Math.round((now - this.#lastPackageAt) / 1000));
      this.log(`${mark.padEnd(6)}${text.padEnd(58)} ${seconds.padStart(4)} s`);
      this.#lastLineAt = this.#lastPackageAt = now;
    } else if (now - this.#lastLineAt > PROGRESS_MS) {
      this.log(`…     ${name}: ${ended.length} of ${files} files`);
      this.#lastLineAt = now;
    }
  }

  /** Prints nothing, because the run prints its own sum at the end. */
  override reportTestSummary(): void {}
}

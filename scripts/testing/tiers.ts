/** What each tier of test.sh runs, and how many seconds it may take on two cores. */
import type { Step } from './steps.ts';

/** The seconds of the whole run, of all tests, and of one test file. */
export interface Budgets {
  readonly run: number;
  readonly tests: number;
  readonly file: number;
}

export interface Tier {
  /** The tags of the tests that the tier does not run. */
  readonly leftOut: readonly string[];
  /** Whether a file with this tag runs in each of its projects, and not only in the last. */
  readonly hasAllModes: (tag: string) => boolean;
  /** The next tier, and the tests that it adds. */
  readonly next: string;
  readonly budgets: Budgets;
}

export const TIERS = {
  quick: {
    leftOut: ['long', 'release', 'soak'],
    hasAllModes: () => false,
    next: '--all: the long',
    budgets: { run: 4 * 60, tests: 170, file: 15 },
  },
  all: {
    leftOut: ['release', 'soak'],
    hasAllModes: (tag) => tag !== 'long',
    next: '--release: the release',
    budgets: { run: 25 * 60, tests: 20 * 60, file: 120 },
  },
  release: {
    leftOut: ['soak'],
    hasAllModes: () => true,
    next: 'the soak test: the other',
    budgets: { run: 60 * 60, tests: 45 * 60, file: 600 },
  },
} as const satisfies Record<string, Tier>;

export type TierName = keyof typeof TIERS;

const step = (name: string, budget: number, command: string, ...paths: string[]): Step => ({
  name,
  budget,
  command: [...command.split(' '), ...paths],
});

export const SETUP: Step = step('install and build', 70, 'node scripts/setup.mjs');

/**
 * Returns the steps between the build and the tests. Those of one stage run beside each other, so
 * the longest comes first.
 */
export function stagesOf(tier: TierName, scratch: string, tarball: string): Step[][] {
  const style = [
    step('tidy', 15, 'node scripts/tidy.ts'),
    step('lint', 15, 'biome check --error-on-warnings .'),
  ];
  if (tier === 'quick') return [style];
  const types = step('types of the package', 30, 'attw --profile esm-only --', tarball);
  const packed = {
    all: [
      [step('the installed store under load', 60, 'node scripts/check-installed.ts store'), types],
    ],
    release: [
      // The first builds in the checkout, so only a step with a clone of its own runs beside it.
      [
        step('packages as their users get them', 360, 'node scripts/check-packages.ts'),
        step('installation from git', 360, 'node scripts/check-git-install.ts'),
      ],
      [
        step('the store with sanitizers', 300, 'node scripts/check-sanitizers.ts'),
        step('the installed package under load', 180, 'node scripts/check-installed.ts'),
        types,
      ],
    ],
  };
  return [
    [
      step('types of the tests', 60, 'pnpm --silent typecheck'),
      step('dead files, exports and dependencies', 40, 'knip'),
      step('public names', 30, 'node scripts/api/check.ts'),
      step('types of the scripts', 15, 'tsc -p scripts'),
      ...style,
    ],
    [step('packing', 60, 'npm pack --silent --pack-destination', scratch)],
    ...packed[tier],
    // Packing has rebuilt the pages. A test that builds would restore them while others read.
    [step('build', 15, 'node scripts/setup.mjs')],
  ];
}

import type { BenchComponents } from '../in-turns.js';
import type { Target } from '../targets.js';
import type { Figure } from './figures.js';
import type { Stage } from './stage.js';
import type { SubjectName } from './subject-names.js';

/** The components and settings of a workload. */
export interface WorkloadContext extends BenchComponents {
  readonly stage: Stage;
  readonly keys: number;
  readonly rounds: number;
  /** Number of reads in a round. */
  readonly reads: number;
  /** Duration of a round of writes in milliseconds. */
  readonly roundMs: number;
}

export interface Measured {
  readonly figures: readonly Figure[];
  readonly targets: readonly Target[];
}

export interface WorkloadPlan {
  /** Title of the progress line and of the plot. */
  readonly title: string;
  /** The operations that its throughput counts. */
  readonly counts?: 'keys' | 'ranges';
  /** The numbers of keys with which the workload is measured. */
  readonly sizes: 'each' | 'smallest' | 'largest';
  /** The measured subjects. Subjects that no later workload uses are removed afterwards. */
  readonly subjects: readonly SubjectName[];
  readonly measure: (context: WorkloadContext) => Promise<Measured>;
}

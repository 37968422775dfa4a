/**
 * What the leader asks of a node: `POST /volumeJobs/ID` with a {@link Job} as JSON. The first request for an ID starts
 * the job, and each one waits a few seconds for its end. A new leader finds the running job by its ID, and a restarted
 * agent begins it again, so every job can be repeated.
 */
import type { Retention } from '../../api/volume-backups/types.ts';
import type { ClaimFacts } from './catalog.ts';
import type { SourceOptions } from './consistency.ts';
import type { Hook } from './hooks.ts';
import type { Repository } from './repository.ts';

export interface NewVolume {
  readonly volumeId: string;
  /** Of its PersistentVolume. */
  readonly name: string;
  readonly namespace: string;
  readonly claim: string;
}

export interface JobRequests {
  inspect: { readonly volumeId: string };
  seal: { readonly volumeId: string; readonly reader: string };
  unseal: { readonly volumeId: string };
  /** First aborts the job with the volume's ID, which is creating it. */
  remove: { readonly volumeId: string };
  backup: {
    readonly repository: Repository;
    readonly volumeId: string;
    readonly claim: Omit<ClaimFacts, 'bytes' | 'isBlock'>;
    readonly hooks: readonly Hook[];
    readonly source?: SourceOptions | undefined;
  };
  restore: NewVolume & {
    readonly repository: Repository;
    readonly snapshot: string;
    readonly bytes: number;
    readonly isBlock: boolean;
  };
  pull: NewVolume & {
    readonly source: { readonly nodeName: string; readonly host: string; readonly port: number };
    readonly sourceId: string;
  };
  /** Without `keep` nothing is removed. */
  maintain: {
    readonly repository: Repository;
    readonly mayCreate: boolean;
    readonly keep: Retention | undefined;
    readonly prune: boolean;
  };
}

export interface JobResults {
  inspect: { readonly exists: boolean; readonly roomBytes: number };
  seal: { readonly isInUse: boolean };
  unseal: object;
  remove: object;
  backup: { readonly snapshot: string; readonly bytes: number };
  restore: object;
  pull: object;
  maintain: object;
}

export type JobType = keyof JobRequests;
export type Job<T extends JobType = JobType> = { [K in T]: { readonly type: K } & JobRequests[K] }[T];

export type JobAnswer<R = object> =
  | { readonly state: 'running'; readonly progress: string }
  | { readonly state: 'failed'; readonly message: string }
  | { readonly state: 'done'; readonly result: R };

/** @throws Error if the node does not answer; the job may be running all the same */
export type CallJob = <T extends JobType>(
  node: string,
  id: string,
  job: { readonly type: T } & JobRequests[T],
) => Promise<JobAnswer<JobResults[T]>>;

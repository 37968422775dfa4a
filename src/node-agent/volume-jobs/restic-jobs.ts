/** The jobs that run restic on the node. */
export { backUp } from './backup-job.ts';
export { maintain } from './maintain-job.ts';
export type { ResticJobContext } from './restic-context.ts';
export { restore, verify } from './restore-job.ts';

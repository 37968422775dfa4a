/** A Job's conditions, and the events that go with their changes. Pure. */
import type { Job, JobCondition } from '../../api/generated/types/batch-v1.ts';
import { timestamp } from '../shared/time.ts';
import { findCondition, type Verdict } from './verdict.ts';

export type JobEvent = readonly [type: 'Normal' | 'Warning', reason: string, message: string];

export interface State {
  readonly conditions: JobCondition[];
  readonly events: readonly JobEvent[];
}

/**
 * Returns the Job's conditions and the events for their changes. `isSettled` means that no pod is running or
 * terminating and all are counted.
 */
export function tellState(job: Job, verdict: Verdict | undefined, isSettled: boolean, nowMs: number): State {
  const present = job.status?.conditions ?? [];
  const set = (type: string, status: 'True' | 'False', reason: string, message: string): JobCondition[] => {
    const time = timestamp(nowMs);
    const condition = { type, status, lastProbeTime: time, lastTransitionTime: time, reason, message };
    return [...present.filter((one) => one.type !== type), condition];
  };
  if (!verdict) {
    const isSuspended = findCondition(job, 'Suspended') !== undefined;
    if (isSuspended === (job.spec?.suspend === true)) return { conditions: [...present], events: [] };
    const [reason, message] = isSuspended ? ['Resumed', 'Job resumed'] : ['Suspended', 'Job suspended'];
    const status = isSuspended ? 'False' : 'True';
    return { conditions: set('Suspended', status, `Job${reason}`, message), events: [['Normal', reason, message]] };
  }
  const { type, reason, message } = verdict;
  if (!findCondition(job, type)) return { conditions: set(type, 'True', reason, message), events: [] };
  if (!isSettled) return { conditions: [...present], events: [] };
  if (type === 'FailureTarget')
    return { conditions: set('Failed', 'True', reason, message), events: [['Warning', reason, message]] };
  return { conditions: set('Complete', 'True', reason, message), events: [['Normal', 'Completed', 'Job completed']] };
}

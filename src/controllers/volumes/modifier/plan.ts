/** Computes the status of a claim whose VolumeAttributesClass changes, as external-resizer writes it. Pure. */
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';

type Status = NonNullable<PersistentVolumeClaim['status']>;

/**
 * The state of an unfinished modification. `Pending`: the class does not exist yet. `InProgress`: the change is being
 * applied or retried. `Infeasible`: the driver refuses the class's parameters.
 */
export type ModifyState = 'Pending' | 'InProgress' | 'Infeasible';

const ownConditions: ReadonlySet<string> = new Set(['ModifyingVolume', 'ModifyVolumeError']);

/**
 * Whether the claim is bound and either names a class other than the current one in its status, or has an unfinished
 * modification.
 */
export function isToModify({ spec, status }: PersistentVolumeClaim): boolean {
  if (status?.phase !== 'Bound') return false;
  const wanted = spec?.volumeAttributesClassName;
  return status.modifyVolumeStatus !== undefined || (!!wanted && wanted !== status.currentVolumeAttributesClassName);
}

/** Returns the status of an unfinished modification. `error` is the reason why the last attempt failed. */
export function modifying(status: Status, target: string, state: ModifyState, nowMs: number, error?: string): Status {
  const type = error === undefined ? 'ModifyingVolume' : 'ModifyVolumeError';
  const since = status.conditions?.find((one) => one.type === type)?.lastTransitionTime;
  const condition = { type, status: 'True', lastTransitionTime: since ?? new Date(nowMs).toISOString() };
  return {
    ...status,
    modifyVolumeStatus: { status: state, targetVolumeAttributesClassName: target },
    conditions: [...others(status), { ...condition, ...(error !== undefined && { message: error }) }],
  };
}

/** Returns the status after a modification. `target` is empty if the change was withdrawn. */
export function modified(status: Status, target: string | undefined): Status {
  const { modifyVolumeStatus: _, conditions: __, ...rest } = status;
  const conditions = others(status);
  return {
    ...rest,
    ...(target && { currentVolumeAttributesClassName: target }),
    ...(conditions.length > 0 && { conditions }),
  };
}

function others({ conditions = [] }: Status): NonNullable<Status['conditions']> {
  return conditions.filter(({ type }) => !ownConditions.has(type));
}

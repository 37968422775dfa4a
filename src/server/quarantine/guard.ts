/** The guard for a master's loops. It tracks their work and makes them skip quarantined objects. */
import { type GroupVersionResource, resources } from '../../api/types.ts';
import { handlersLoop, type ObjectGuard, schedulerLoop, type Work } from '../../client/object-guard.ts';
import { controllerOf } from '../../controllers/shared/owners.ts';
import type { Clock } from '../../lib/clock.ts';
import { encodeSubject } from './activity.ts';
import type { Quarantine } from './quarantine.ts';
import type { Subject } from './record.ts';
import { describeError, isBug, RepeatedErrors } from './repeated-errors.ts';
import type { WorkTracker } from './work-tracker.ts';

const workloads = new Map<string, readonly [apiVersion: string, resource: GroupVersionResource]>([
  ['ReplicaSet', ['apps/v1', resources.replicaSets]],
  ['StatefulSet', ['apps/v1', resources.statefulSets]],
  ['DaemonSet', ['apps/v1', resources.daemonSets]],
  ['Job', ['batch/v1', resources.jobs]],
  ['ReplicationController', ['v1', resources.replicationControllers]],
]);

/**
 * For loops that treat all pods of a template alike, the subject is the pod's workload if that is one of `workloads`,
 * because each of its pods would otherwise stop a master in turn.
 */
function subjectOf({ loop, resource: own, object }: Work): Subject {
  const { namespace = '', name = '', uid = '', generation = 0 } = object.metadata ?? {};
  const isByTemplate = own.resource === 'pods' && (loop === schedulerLoop || loop === handlersLoop);
  const owner = isByTemplate ? controllerOf(object) : undefined;
  const workload = owner && workloads.get(owner.kind);
  if (!workload || workload[0] !== owner.apiVersion)
    return { loop, group: own.group, version: own.version, resource: own.resource, namespace, name, uid, generation };
  const { group, version, resource } = workload[1];
  return { loop, group, version, resource, namespace, name: owner.name, uid: owner.uid, generation: 0 };
}

export function createGuard(quarantine: Quarantine, tracker: WorkTracker, clock: Clock): ObjectGuard {
  const errors = new RepeatedErrors();
  const textOf = (work: Work) => encodeSubject(subjectOf(work), work.object.metadata?.uid ?? '');
  const succeeded = <R>(text: string, result: R): R => {
    if (!errors.isEmpty) errors.end(text);
    return result;
  };
  const failed = (work: Work, text: string, error: unknown): never => {
    if (!isBug(error)) errors.end(text);
    else if (errors.add(text, clock.monotonicMs()))
      quarantine.add(
        { subject: subjectOf(work), state: 'failing', reason: `kept failing with ${describeError(error)}` },
        error,
      );
    throw error;
  };
  return {
    isHeld: (work) => !quarantine.isEmpty && quarantine.holds(subjectOf(work)),
    onRelease: (listener, signal) => quarantine.onRelease(listener, signal),
    run(work, task) {
      const text = textOf(work);
      return tracker.run(text, task).then(
        (result) => succeeded(text, result),
        (error: unknown) => failed(work, text, error),
      );
    },
    runSync(work, task) {
      const text = textOf(work);
      try {
        return succeeded(text, tracker.runSync(text, task));
      } catch (error) {
        return failed(work, text, error);
      }
    },
  };
}

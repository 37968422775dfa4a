/**
 * Adapts ReplicaSets and ReplicationControllers to one controller. A ReplicationController is a ReplicaSet with a plain
 * map as its selector.
 */
import type { ReplicaSet, ReplicaSetStatus } from '../../api/generated/types/apps-v1.ts';
import type { ReplicationController } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControlledKind } from '../runtime/control-loop.ts';

export interface ReplicaKind extends ControlledKind {
  asReplicaSet(stored: ReplicaSet): ReplicaSet;
  /** Reduces a planned status to the fields that this kind has. */
  status(planned: ReplicaSetStatus): ReplicaSetStatus;
}

type BuiltInKind = ReplicaKind & { readonly apiVersion: string; readonly component: string };

export const replicaSetKind: BuiltInKind = {
  resource: resources.replicaSets,
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  component: 'replicaset-controller',
  asReplicaSet: (stored) => stored,
  status: (planned) => planned,
};

export const replicationControllerKind: BuiltInKind = {
  resource: resources.replicationControllers,
  apiVersion: 'v1',
  kind: 'ReplicationController',
  component: 'replication-controller',
  asReplicaSet: (stored) => {
    const { selector } = (stored as ReplicationController).spec ?? {};
    return { ...stored, spec: { ...stored.spec!, selector: { matchLabels: selector } } };
  },
  status: ({ terminatingReplicas: _, ...rest }) => rest,
};

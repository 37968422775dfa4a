/** Objects for the tests of the plans. Claims are in the namespace `shop`. */
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../../api/generated/types/core-v1.ts';
import type { StoredVolume } from '../catalog.ts';
import { localDriver, nodeLabel } from '../local-volume.ts';

export const nowMs = Date.parse('2026-03-04T12:00:00Z');
export const hoursAgo = (hours: number): string => new Date(nowMs - hours * 3_600_000).toISOString();

export const claim = (name: string, ageHours = 100): PersistentVolumeClaim => ({
  metadata: { namespace: 'shop', name, uid: `uid-${name}`, creationTimestamp: hoursAgo(ageHours) },
  spec: { volumeName: `pv-${name}`, storageClassName: 'local', resources: { requests: { storage: '1Gi' } } },
});

export const volume = (name: string, node: string): PersistentVolume => ({
  metadata: { name: `pv-${name}` },
  spec: {
    capacity: { storage: '1Gi' },
    claimRef: { namespace: 'shop', name, uid: `uid-${name}` },
    csi: { driver: localDriver, volumeHandle: `id-${name}` },
    nodeAffinity: {
      required: { nodeSelectorTerms: [{ matchExpressions: [{ key: nodeLabel, operator: 'In', values: [node] }] }] },
    },
  },
});

export const node = (name: string): Node => ({
  metadata: { name, labels: { [nodeLabel]: name } },
  status: { conditions: [{ type: 'Ready', status: 'True' }] },
});

export const pod = (...claims: string[]): Pod => ({
  metadata: { namespace: 'shop', name: 'app', uid: 'uid-app' },
  spec: { containers: [], volumes: claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } })) },
});

export const stored = (name: string, ageHours: number, more: Partial<StoredVolume> = {}): StoredVolume => ({
  ...{
    id: `${name}-${ageHours}`,
    takenMs: Date.parse(hoursAgo(ageHours)),
    namespace: 'shop',
    name,
    uid: `uid-${name}`,
  },
  ...{ storageClass: 'local', accessMode: 'ReadWriteOnce', node: 'n1', bytes: 2 ** 30, isBlock: false, ...more },
});

/** The model's only volume. It can fail over, and only one node may mount it at a time. */
import type { PersistentVolume } from '../../src/api/generated/types/core-v1.ts';
import { nodeLossAnnotation } from '../../src/volume-lease/terms.ts';

export const csi = { driver: 'disks.example.com', volumeHandle: 'v' };

export const volume: PersistentVolume = {
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name: 'data', annotations: { [nodeLossAnnotation]: 'move' } },
  spec: { accessModes: ['ReadWriteOnce'], csi },
};

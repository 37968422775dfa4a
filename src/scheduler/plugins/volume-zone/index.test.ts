import { expect, test } from 'vitest';
import { TestCluster } from '../../testing/test-cluster.ts';
import { listedVolumes } from '../volume-binding/listed-volumes.ts';
import { volumeZone } from './index.ts';

const zone = 'topology.kubernetes.io/zone';
const region = 'topology.kubernetes.io/region';
const oldZone = 'failure-domain.beta.kubernetes.io/zone';
const refused = '0/1 nodes are available: 1 node(s) had no available volume zone.';

test.each<[what: string, ofVolume: Record<string, string>, ofNode: Record<string, string>, said: string]>([
  ['the same zone', { [zone]: 'x' }, { [zone]: 'x' }, 'a'],
  ['another zone', { [zone]: 'x' }, { [zone]: 'y' }, refused],
  ['one of several zones', { [zone]: 'x__y' }, { [zone]: 'y' }, 'a'],
  ['the same zone of another region', { [zone]: 'x', [region]: 'r' }, { [zone]: 'x', [region]: 's' }, refused],
  ['a node that names only its region', { [zone]: 'x' }, { [region]: 'r' }, refused],
  ['a node that names nothing', { [zone]: 'x' }, {}, 'a'],
  ['an old label of the volume', { [oldZone]: 'x' }, { [zone]: 'x' }, 'a'],
  ['an old label of another zone', { [oldZone]: 'x' }, { [zone]: 'y' }, refused],
  ['a volume that names nothing', {}, { [zone]: 'y' }, 'a'],
])('%s', (_, ofVolume, labels, said) => {
  const volumes = listedVolumes({
    claims: [{ metadata: { namespace: 'default', name: 'data' }, spec: { volumeName: 'disk' } }],
    volumes: [{ metadata: { name: 'disk', labels: ofVolume } }],
    storageClasses: [],
  });
  const world = new TestCluster({ a: { labels } }, [{ plugin: volumeZone(volumes) }]);
  expect(world.decide({ volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] })).toBe(said);
});

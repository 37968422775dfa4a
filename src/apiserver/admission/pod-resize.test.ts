import { expect, test } from 'vitest';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { createTestApi } from '../testing/test-api.ts';
import { podResize } from './pod-resize.ts';

const key = { namespace: 'default', name: 'p' };
const requesting = (cpu: string) => ({ name: 'c', image: 'i', resources: { requests: { cpu } } });

async function setUp(declaredFeatures: string[] = []) {
  const t = await createTestApi();
  const status = { allocatable: { cpu: '2', memory: '1Gi' }, declaredFeatures };
  await t.client.create<KubernetesObject>(resources.nodes, { metadata: { name: 'n' }, status });
  return t;
}

test("a resize may not request more CPU than the node's allocatable amount", async () => {
  const { client } = await setUp();
  const spec = { nodeName: 'n', containers: [requesting('1')] };
  await client.create<KubernetesObject>(resources.pods, { metadata: key, spec });
  const resize = (cpu: string) =>
    client.patch(resources.pods, key, 'strategic', { spec: { containers: [requesting(cpu)] } }, 'resize');
  await resize('2');
  await expect(resize('2001m')).rejects.toMatchObject({
    message: expect.stringContaining('enough allocatable resources: cpu, requested: 2001, allocatable: 2000'),
    details: { causes: [{ reason: 'NodeCapacity' }] },
  });
});

test.each<[feature: string, part: (cpu: string) => object]>([
  ['InPlacePodLevelResourcesVerticalScaling', (cpu) => ({ resources: { requests: { cpu } } })],
  ['InPlacePodVerticalScalingInitContainers', (cpu) => ({ initContainers: [requesting(cpu)] })],
])('a resize that needs %s is refused on a node that does not declare it', async (feature, part) => {
  const resize = async (declared: string[]) => {
    const { api, store } = await setUp(declared);
    const [oldObject, object] = ['1', '2'].map((cpu) => ({ spec: { nodeName: 'n', containers: [], ...part(cpu) } }));
    const definition = api.registry.find(resources.pods)!;
    const user = { name: 'u', groups: [] };
    await podResize(store).validate!({
      operation: 'UPDATE',
      definition,
      ...key,
      user,
      dryRun: false,
      object,
      oldObject,
    });
  };
  await expect(resize([])).rejects.toThrow(`requires features ${feature} which are not available on node "n"`);
  await resize([feature]);
});

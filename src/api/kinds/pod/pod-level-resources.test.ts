import { describe, expect, test } from 'vitest';
import type { Pod, PodSpec, ResourceRequirements } from '../../generated/types/core-v1.ts';
import { create, update } from '../testing/harness.ts';
import { prepareResize, validateResize } from './resize.ts';

function podOf(resources: ResourceRequirements | undefined, ...containers: ResourceRequirements[]) {
  const list = containers.map((own, index) => ({ name: `c${index}`, image: 'a', resources: own }));
  return { spec: { ...(resources && { resources }), containers: list } };
}

describe('pod-level resources', () => {
  const pages = 'hugepages-2Mi';
  test.each<[string, ResourceRequirements, ResourceRequirements[], ResourceRequirements]>([
    ['a limit is the request', { limits: { cpu: '2' } }, [{}], { limits: { cpu: '2' }, requests: { cpu: '2' } }],
    [
      'container requests come first',
      { limits: { cpu: '2' } },
      [{ requests: { cpu: '100m', memory: '1Gi' } }, { requests: { cpu: '200m' } }],
      { limits: { cpu: '2' }, requests: { cpu: '300m', memory: '1Gi' } },
    ],
    [
      'a limit is derived only if every container has one, and covers the request',
      { requests: { cpu: '3' } },
      [{ limits: { cpu: '1', memory: '1Gi' } }, { limits: { cpu: '1' } }],
      { limits: { cpu: '3' }, requests: { cpu: '3', memory: '1Gi' } },
    ],
    [
      'huge pages are summed',
      { requests: { cpu: '1' } },
      [{ limits: { [pages]: '2Mi' } }, { limits: { [pages]: '4Mi' } }, {}],
      { limits: { [pages]: '6Mi' }, requests: { cpu: '1', [pages]: '6Mi' } },
    ],
    ['an empty field stays empty', {}, [{ limits: { cpu: '1' } }], {}],
  ])('%s', (_, given, containers, expected) => {
    expect((create('Pod', podOf(given, ...containers)) as Pod).spec?.resources).toEqual(expected);
  });

  test('are not defaulted in templates or when a stored pod is updated', () => {
    const resources = { limits: { cpu: '2' } };
    expect(create('PodTemplate', { template: podOf(resources, {}) })).toHaveProperty(
      'template.spec.resources',
      resources,
    );
    const { object } = update('Pod', podOf(resources, {}), (pod) => {
      (pod as Pod).spec!.resources = structuredClone(resources);
    });
    expect(object).toHaveProperty('spec.resources', resources);
  });

  test('are kept by an update that omits them', () => {
    const { object, fields } = update('Pod', podOf({ requests: { cpu: '1' } }, {}), (pod) => {
      delete (pod as Pod).spec!.resources;
    });
    expect([fields, (object as Pod).spec?.resources]).toEqual([[], { requests: { cpu: '1' } }]);
  });
});

describe('resize', () => {
  const init = { name: 'init', image: 'a', resources: { requests: { cpu: '100m' } } };
  function resize(alter: (spec: PodSpec) => unknown) {
    const { spec } = podOf({ requests: { cpu: '1' }, limits: { cpu: '2' } }, { requests: { cpu: '500m' } });
    const old = create('Pod', { spec: { ...spec, initContainers: [init] } }) as Pod;
    const pod = structuredClone(old);
    alter(pod.spec!);
    prepareResize(pod, old);
    return { pod, errors: validateResize(pod, old).map(({ message }) => message) };
  }

  test('changes the resources of the pod and of an init container', () => {
    const { pod, errors } = resize((spec) => {
      spec.resources!.limits = { cpu: '4' };
      spec.initContainers![0]!.resources!.requests = { cpu: '200m' };
    });
    expect(errors).toEqual([]);
    expect(pod).toMatchObject({
      metadata: { generation: 2 },
      spec: { resources: { limits: { cpu: '4' } }, initContainers: [{ resources: { requests: { cpu: '200m' } } }] },
    });
  });

  test.each<[string, (spec: PodSpec) => unknown]>([
    ['pod-level resource limits cannot be removed', (spec) => delete spec.resources!.limits],
    ['aggregate container requests of 500m', (spec) => (spec.resources!.requests = { cpu: '100m' })],
    ['pod limits of 2', (spec) => (spec.containers[0]!.resources!.limits = { cpu: '3' })],
    ['mutable at pod-level', (spec) => (spec.resources!.limits!['hugepages-2Mi'] = '2Mi')],
    ['resource requests cannot be removed', (spec) => (spec.initContainers![0]!.resources = {})],
    ['resources are mutable', (spec) => (spec.containers[0]!.resources!.claims = [{ name: 'gpu' }])],
    [
      'RestartContainer cannot be resized',
      (spec) => (spec.initContainers![0]!.resizePolicy = [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }]),
    ],
  ])('is refused with the error "%s"', (message, alter) => {
    expect(resize(alter).errors).toEqual([expect.stringContaining(message)]);
  });
});

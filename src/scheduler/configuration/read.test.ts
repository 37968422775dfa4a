import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { writeYaml } from '../../lib/yaml/index.ts';
import { asking, TestCluster } from '../testing/test-cluster.ts';
import { readConfiguration } from './read.ts';

function read(configuration: object): { make: ReturnType<typeof readConfiguration>; unknown: string[] } {
  const unknown: string[] = [];
  const whole = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration', ...configuration };
  const make = readConfiguration(writeYaml(whole), 'scheduler.yaml', (message) => unknown.push(message));
  return { make, unknown };
}

test('each profile has its own name, percentageOfNodesToScore and scoring strategy', () => {
  const packed = { name: 'NodeResourcesFit', args: { scoringStrategy: { type: 'MostAllocated' } } };
  const { make, unknown } = read({
    percentageOfNodesToScore: 30,
    profiles: [
      {},
      {
        schedulerName: 'packing',
        percentageOfNodesToScore: 100,
        pluginConfig: [packed],
        plugins: { multiPoint: { enabled: [{ name: 'NodeResourcesFit', weight: 20 }] } },
      },
    ],
  });
  expect(unknown).toEqual([]);
  const [spreading, packing] = make({});
  expect(spreading).toMatchObject({ schedulerName: 'default-scheduler', percentageOfNodesToScore: 30 });
  expect(packing).toMatchObject({ schedulerName: 'packing', percentageOfNodesToScore: 100 });
  const choice = (profile: typeof packing) =>
    new TestCluster({ a: {}, b: {} }, profile!.plugins).running('a', asking('1', '1Gi')).decide(asking('100m'));
  expect([choice(spreading), choice(packing)]).toEqual(['b', 'a']);
});

test('the example in docs/use/scheduling.md is valid, and packs pods onto nodes', () => {
  const page = readFileSync(resolve(import.meta.dirname, '../../../docs/use/scheduling.md'), 'utf8');
  const unknown: string[] = [];
  const make = readConfiguration(/```yaml\n(apiVersion.*?)```/s.exec(page)![1]!, 'page', (message) =>
    unknown.push(message),
  );
  const packing = make({}).find(({ schedulerName }) => schedulerName === 'packing');
  const world = new TestCluster({ a: {}, b: {} }, packing!.plugins).running('a', asking('1', '1Gi'));
  expect(world.decide({ ...asking('100m'), owner: 'web' })).toBe('a');
  expect(unknown).toEqual([]);
});

test('a plugin can be disabled entirely, or at one extension point', () => {
  const decide = (plugins: object) => {
    const [profile] = read({ profiles: [{ plugins }] }).make({});
    return new TestCluster({ a: { unschedulable: true } }, profile!.plugins).decide(asking('3'));
  };
  const off = (name: string) => ({ disabled: [{ name }] });
  expect(decide({})).toContain('were unschedulable');
  expect(decide({ multiPoint: off('NodeUnschedulable') })).toContain('Insufficient cpu');
  expect(decide({ filter: off('NodeUnschedulable') })).toContain('Insufficient cpu');
  expect(decide({ score: off('NodeUnschedulable') })).toContain('were unschedulable');
  expect(decide({ filter: { ...off('*'), enabled: [{ name: 'NodeResourcesFit' }] } })).toContain('Insufficient cpu');
});

test('an invalid configuration is rejected with an error that names the problem, and an unknown field is reported', () => {
  expect(() => read({ kind: 'Pod' })).toThrow('scheduler.yaml: kind is "Pod"');
  const enabled = [{ name: 'Nonsense' }];
  expect(() => read({ profiles: [{ plugins: { filter: { enabled } } }] })).toThrow('there is no plugin "Nonsense"');
  expect(() => read({ profiles: [{}, {}] })).toThrow('two profiles have the schedulerName "default-scheduler"');
  const args = { scoringStrategy: { type: 'Fullest' } };
  expect(() => read({ profiles: [{ pluginConfig: [{ name: 'NodeResourcesFit', args }] }] })).toThrow(
    'arguments of NodeResourcesFit: scoringStrategy.type is "Fullest"',
  );
  expect(() => readConfiguration('{', 'scheduler.yaml', () => undefined)).toThrow('scheduler.yaml: ');
  expect(() => readConfiguration('', 'scheduler.yaml', () => undefined)).toThrow(
    'scheduler.yaml: apiVersion is missing',
  );
  expect(read({ parallelism: 16 }).unknown).toEqual([expect.stringContaining('there is no field parallelism')]);
});

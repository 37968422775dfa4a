import { expect, test } from 'vitest';
import { ManualClock } from '../lib/clock.ts';
import { Binder } from './binder.ts';
import { SchedulingCore } from './core.ts';
import { definePlugin, type Placement, type Plugin } from './framework/plugin.ts';
import { prioritySort } from './plugins/priority-sort/index.ts';
import { PodReader, toNodeFacts } from './pod-info.ts';

/** Sets up one node, and a log of each pod's binding steps. */
function setUp(...plugins: Plugin[]) {
  const log: string[] = [];
  const note = (what: string) => (placement: Placement) => void log.push(`${placement.pod.name} ${what}`);
  const binding = definePlugin({
    name: 'Binding',
    async bind(placements) {
      log.push(`bind ${placements.map(({ pod }) => pod.name).join(' ')}`);
      return placements.map(({ pod }) => (pod.name === 'unlucky' ? new Error('no majority') : undefined));
    },
    postBind: note('postBind'),
  });
  const profile = {
    schedulerName: 'default-scheduler',
    plugins: [prioritySort, binding, ...plugins].map((plugin) => ({ plugin })),
  };
  const core = new SchedulingCore({ profiles: [profile], clock: new ManualClock(), wake: () => undefined });
  core.setNode(toNodeFacts({ metadata: { name: 'a' }, status: { allocatable: { cpu: '4', pods: '110' } } }));
  const binder = new Binder(core, {
    bound: note('bound'),
    failed: (placement, error) => note(`failed: ${error.message}`)(placement),
    refused: (placement, reason) => note(`refused: ${reason}`)(placement),
  });
  const reader = new PodReader();
  const schedule = async (...names: string[]) => {
    for (const name of names) core.setWaiting(reader.read({ metadata: { namespace: 'default', name, uid: name } }));
    for (let outcome = core.next(); outcome?.nodeName; outcome = core.next()) binder.add(outcome);
    binder.flush();
    await new Promise((resolve) => setImmediate(resolve));
    return log;
  };
  return { schedule, log };
}

test('pods decided together are bound in one batch, and each gets its own result', async () => {
  const { schedule } = setUp();
  expect(await schedule('one', 'unlucky', 'two')).toEqual([
    'bind one unlucky two',
    'one postBind',
    'one bound',
    'unlucky failed: no majority',
    'two postBind',
    'two bound',
  ]);
});

test('Reserve is undone when Permit refuses, PreBind throws or Bind fails', async () => {
  const reserved = new Set<string>();
  const plugin = definePlugin({
    name: 'Picky',
    reserve: ({ name }) => void reserved.add(name),
    unreserve: ({ name }) => void reserved.delete(name),
    permit: ({ name }) => (name === 'stranger' ? 'not on the list' : undefined),
    preBind: async ({ pod }) => {
      if (pod.name === 'heavy') throw new Error('no disk');
    },
  });
  const { schedule } = setUp(plugin);
  const log = await schedule('stranger', 'heavy', 'unlucky', 'welcome');
  expect(log).toContain('stranger refused: not on the list');
  expect(log).toContain('heavy failed: no disk');
  expect(log).toContain('unlucky failed: no majority');
  expect(log).toContain('welcome bound');
  expect([...reserved]).toEqual(['welcome']);
});

test('a pod that waits for Permit does not block other pods', async () => {
  let allow: () => void = () => undefined;
  const permission = new Promise<undefined>((resolve) => {
    allow = () => resolve(undefined);
  });
  const { schedule, log } = setUp(
    definePlugin({ name: 'Slow', permit: ({ name }) => (name === 'late' ? permission : undefined) }),
  );
  await schedule('late', 'early');
  expect(log).toContain('early bound');
  expect(log).not.toContain('late bound');
  allow();
  await new Promise((resolve) => setImmediate(resolve));
  expect(log).toContain('late bound');
});

test('pods that need no PreBind work are bound in one batch, without waiting for a pod that does', async () => {
  const plugin = definePlugin({
    name: 'Volumes',
    preBindPreFlight: ({ pod }) => pod.name === 'stateful',
    preBind: () => new Promise<void>((resolve) => void setImmediate(resolve)),
  });
  const { schedule } = setUp(plugin);
  expect((await schedule('one', 'stateful', 'two'))[0]).toBe('bind one two');
});

import { afterEach, beforeEach, expect, it } from 'vitest';
import type { CustomResourceDefinition } from '../../../api/generated/types/apiextensions-v1.ts';
import type { TypedObject } from '../../../api/types.ts';
import { snapshotDefinitions } from '../../../api/volume-snapshots/definitions.ts';
import { snapshotResources } from '../../../api/volume-snapshots/types.ts';
import { CustomResources, customResourceDefinitions } from '../../shared/custom-resources.ts';
import { type Harness, harness } from '../../testing/harness.ts';
import { whileServed } from './while-served.ts';

let h: Harness;
beforeEach(() => {
  h = harness();
});
afterEach(() => h.stop());

const serve = (definition: CustomResourceDefinition) =>
  h.client.seed(customResourceDefinitions, {
    ...definition,
    status: { conditions: [{ type: 'Established', status: 'True' }] },
  } as TypedObject);

it('runs a controller while all its custom resources are served, and restarts it when they return', async () => {
  const runs: AbortSignal[] = [];
  const custom = new CustomResources(h.context);
  const create = ({ signal }: { signal: AbortSignal }) => ({ run: async () => void runs.push(signal) });
  await whileServed(h.context, custom, Object.values(snapshotResources), create).run();
  const [first, ...others] = snapshotDefinitions;
  for (const definition of others) serve(definition);
  await h.client.idle();
  expect(runs).toEqual([]);
  serve(first!);
  await h.client.idle();
  expect(runs.map(({ aborted }) => aborted)).toEqual([false]);
  h.client.remove(customResourceDefinitions, { name: first!.metadata!.name! });
  await h.client.idle();
  expect(runs.map(({ aborted }) => aborted)).toEqual([true]);
  serve(first!);
  await h.client.idle();
  expect(runs.map(({ aborted }) => aborted)).toEqual([true, false]);
});

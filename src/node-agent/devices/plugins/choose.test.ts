import fc from 'fast-check';
import { expect, it } from 'vitest';
import { chooseDevices, type DeviceRequest } from './choose.ts';

const request = (count: number, more: Partial<DeviceRequest> = {}): DeviceRequest => ({
  container: 'app',
  count,
  runsToCompletion: false,
  previous: [],
  ...more,
});

it('gives the devices of an init container to later containers, but not those of a sidecar', async () => {
  const requests = [request(2, { runsToCompletion: true }), request(1), request(2)];
  expect(await chooseDevices(requests, ['a', 'b', 'c', 'd'], undefined)).toEqual([['a', 'b'], ['a'], ['b', 'c']]);
});

it('keeps the previous devices that are still free', async () => {
  expect(await chooseDevices([request(2, { previous: ['gone', 'c'] })], ['a', 'b', 'c'], undefined)).toEqual([
    ['c', 'a'],
  ]);
});

it('throws when too few devices are free', async () => {
  await expect(chooseDevices([request(1), request(2)], ['a', 'b'], undefined)).rejects.toThrow(
    'container "app" requests 2, but the number of healthy, free devices is 1',
  );
});

it("allocates only as many devices as the pod's containers use at the same time, whatever the plugin prefers", async () => {
  const free = [...'abcdefghijkl'];
  const ids = fc.array(fc.constantFrom(...free, 'taken'));
  const requests = fc.array(
    fc.record({
      container: fc.constant('c'),
      count: fc.integer({ min: 1, max: 3 }),
      runsToCompletion: fc.boolean(),
      previous: ids,
    }),
    { maxLength: 4 },
  );
  const property = fc.asyncProperty(requests, ids, async (all, preferred) => {
    const chosen = await chooseDevices(all, free, async () => preferred);
    const running = new Set<string>();
    let peak = 0;
    for (const [index, { count, runsToCompletion }] of all.entries()) {
      const own = chosen[index]!;
      expect(new Set(own.filter((id) => free.includes(id) && !running.has(id))).size).toBe(count);
      peak = Math.max(peak, running.size + count);
      if (!runsToCompletion) for (const id of own) running.add(id);
    }
    expect(new Set(chosen.flat()).size).toBe(peak);
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

import { expect, test } from 'vitest';
import { toPodInfo } from '../../pod-info.ts';
import { extendedClaimOf } from './extended-claim.ts';

const resource = 'example.com/gpu';
const asking = (count: number, restartPolicy?: string) => ({
  name: 'c',
  restartPolicy,
  resources: { requests: { [resource]: `${count}`, cpu: '1' } },
});

test('init containers reuse the devices of later containers, but not those of a running sidecar', () => {
  const spec = {
    initContainers: [asking(1, 'Always'), asking(3), asking(4), asking(1)],
    containers: [asking(2), asking(0)],
  };
  const { claim, mappings } = extendedClaimOf(
    toPodInfo({ metadata: { name: 'p' }, spec }),
    new Map([[resource, 'gpu']]),
  );
  expect(claim.spec.devices!.requests!.map(({ name, exactly }) => `${name}=${exactly!.count}`)).toEqual([
    'container-2-request-1=2',
    'container-0-request-1=1',
    'container-4-request-1=2',
  ]);
  const sources = (index: number) =>
    mappings
      .filter(({ container }) => container === index)
      .map(({ requestName }) => requestName.split('-')[1])
      .join();
  expect([0, 1, 2, 3, 4, 5].map(sources)).toEqual(['0', '4,2', '4,2', '4', '4', '']);
});

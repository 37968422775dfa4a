import { expect, test } from 'vitest';
import type { ResourceClaim, ResourceClaimStatus } from '../../generated/types/resource-v1.ts';
import { dropDeallocatedDevices, validateStatus } from './validate-status.ts';

const device = { driver: 'gpu.example.com', pool: 'a', device: 'gpu-0' };
const shareID = '0f8fad5b-d9cb-469f-a165-70867728950e';
const claim = (status: ResourceClaimStatus): ResourceClaim => ({
  spec: { devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'gpu' } }] } },
  status,
});
const allocationOf = (result = {}) => ({ devices: { results: [{ request: 'r', ...device, ...result }] } });
const fields = (status: ResourceClaimStatus, old = {}) =>
  validateStatus(claim(status), claim(old)).map(({ field }) => field);

test.each([
  [{ shareID }, []],
  [{ request: 'other' }, ['request']],
  [{ pool: '', shareID: shareID.toUpperCase() }, ['pool', 'shareID']],
  [{ bindingFailureConditions: ['F'] }, ['bindingConditions']],
])('the allocation result %j has errors in the fields %j', (result, names) => {
  expect(fields({ allocation: allocationOf(result) })).toEqual(
    names.map((name) => `status.allocation.devices.results[0].${name}`),
  );
});

test.each([
  [{ data: { a: 1 }, networkData: { interfaceName: 'net1', ips: ['10.9.8.7/24', '2001:db8::1/64'] } }, []],
  [{ device: 'gpu-1' }, ['']],
  [{ shareID }, ['']],
  [{ data: { a: 'x'.repeat(10_240) } }, ['.data']],
  [{ networkData: { ips: ['10.9.8.7', '2001:DB8::1/64'] } }, ['.networkData.ips[0]', '.networkData.ips[1]']],
])('a status.devices entry is validated unless it is already stored (case %#)', (entry, names) => {
  const status = { allocation: allocationOf(), devices: [{ ...device, ...entry }] };
  expect(fields(status)).toEqual(names.map((name) => `status.devices[0]${name}`));
  expect(fields(status, status), 'once it is stored').toEqual([]);
});

test('deallocating a device drops its status', () => {
  const old = claim({ allocation: allocationOf(), devices: [device] });
  const [kept, released] = [structuredClone(old), claim({ devices: [device] })];
  for (const one of [kept, released]) dropDeallocatedDevices(one, old);
  expect([kept.status?.devices, released.status]).toEqual([[device], {}]);
});

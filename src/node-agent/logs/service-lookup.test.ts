import type { LookupAddress } from 'node:dns';
import { expect, test } from 'vitest';
import { type KnownServices, serviceLookup } from './service-lookup.ts';

const endpoint = (hostname: string, address: string, ready = true) => ({
  hostname,
  addresses: [address],
  conditions: { ready },
});
const view = {
  complete: true,
  services: new Map([
    ['logs/loki', { spec: { clusterIPs: ['10.96.0.7', 'fd00::7'] } }],
    ['logs/fluentd', { spec: { clusterIP: 'None' } }],
  ]),
  endpointSlices: new Map([
    [
      'logs/fluentd-x',
      {
        metadata: { namespace: 'logs', labels: { 'kubernetes.io/service-name': 'fluentd' } },
        endpoints: [endpoint('f-0', '10.0.0.1'), endpoint('f-1', '10.0.0.2'), endpoint('f-2', '10.0.0.3', false)],
      },
    ],
  ]),
} as unknown as KnownServices;

function find(name: string, family = 0): Promise<string[]> {
  return new Promise((resolve, reject) => {
    serviceLookup(view, 'cluster.local')(name, { all: true, family }, (error, found) => {
      if (error) reject(error);
      else resolve((found as LookupAddress[]).map(({ address }) => address));
    });
  });
}

test('resolves Services, and the hosts of headless Services', async () => {
  expect(await find('loki.logs.svc')).toEqual(['10.96.0.7', 'fd00::7']);
  expect(await find('Loki.logs.svc.cluster.local.', 4)).toEqual(['10.96.0.7']);
  expect(await find('fluentd.logs.svc')).toEqual(['10.0.0.1', '10.0.0.2']);
  expect(await find('f-1.fluentd.logs.svc')).toEqual(['10.0.0.2']);
});

test('fails with ENOTFOUND for an unknown Service or headless host, and passes other names to the system resolver', async () => {
  await expect(find('loki.other.svc')).rejects.toMatchObject({ code: 'ENOTFOUND' });
  await expect(find('f-2.fluentd.logs.svc')).rejects.toMatchObject({ code: 'ENOTFOUND' });
  expect(await find('localhost', 4)).toEqual(['127.0.0.1']);
});

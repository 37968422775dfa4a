import { expect, test } from 'vitest';
import { backendsOf } from './backends.ts';

const headless = { 'service.kubernetes.io/headless': '' };

function addresses(serviceLabels: Record<string, string>): string[] {
  const slices = [{}, headless].map((labels, index) => ({
    metadata: { labels },
    addressType: 'IPv4' as const,
    ports: [{ port: 8080 }],
    endpoints: [{ addresses: [`10.0.0.${index + 1}`] }],
  }));
  const service = { metadata: { labels: serviceLabels } };
  const { cluster } = backendsOf(service, { port: 80 }, slices, 'IPv4', { node: 'a', zone: undefined });
  return cluster.map(({ address }) => address);
}

test('a slice with the headless label gets no traffic if its Service lacks that label', () => {
  expect(addresses({})).toEqual(['10.0.0.1']);
});

test("a slice's headless label is ignored if the Service has that label too", () => {
  expect(addresses(headless)).toEqual(['10.0.0.1', '10.0.0.2']);
});

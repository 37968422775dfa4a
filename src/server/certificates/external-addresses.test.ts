import { expect, test } from 'vitest';
import { createTestApi } from '../../apiserver/testing/test-api.ts';
import { ExternalAddresses } from './external-addresses.ts';

test('a stored address is read, and stays reserved until the certificate has released it', async () => {
  const { store } = await createTestApi();
  const [key, value] = ['/registry/trimast/external-addresses/m1', Buffer.from('{"address":"203.0.113.1"}')];
  await store.transact({ compare: [], success: [{ type: 'put', key, value }] });
  const addresses = new ExternalAddresses(store);
  const fail = (former: string) => Promise.reject(new Error(`still has ${former}`));
  await addresses.set('m1', '203.0.113.1', fail);
  await expect(addresses.set('m1', '203.0.113.2', fail)).rejects.toThrow('still has 203.0.113.1');
  expect(addresses.get('m1')).toBe('203.0.113.1');
  await addresses.set('m1', '203.0.113.2');
  expect(addresses.get('m1')).toBe('203.0.113.2');
  await addresses.set('m1', undefined);
  expect(store.get(key)).toBeUndefined();
});

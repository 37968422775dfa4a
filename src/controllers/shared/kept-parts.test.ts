import { expect, test } from 'vitest';
import { headSuffices, keptParts } from './kept-parts.ts';

test('drops the data and managedFields of ConfigMaps and Secrets, except for the root CA', () => {
  const metadata = { name: 'a', namespace: 'default', uid: 'u', resourceVersion: '5', ownerReferences: [] };
  const large = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    immutable: true,
    metadata: { ...metadata, managedFields: [{ manager: 'm' }] },
    data: { k: 'v' },
    binaryData: { b: 'eA==' },
  };
  const { data: _data, binaryData: _binaryData, ...rest } = large;
  for (const id of ['/v1/configmaps', '/v1/secrets']) expect(keptParts[id]!(large)).toEqual({ ...rest, metadata });
  expect(large.data).toEqual({ k: 'v' });
  const rootCa = { ...large, metadata: { ...metadata, name: 'kube-root-ca.crt' } };
  expect(keptParts['/v1/configmaps']!(rootCa)).toBe(rootCa);
});

test('caches need the data only of the root CA ConfigMap, cluster-info and token Secrets', () => {
  const [configMap, secret] = [headSuffices['/v1/configmaps']!, headSuffices['/v1/secrets']!];
  expect(configMap({ metadata: { name: 'settings' } })).toBe(true);
  expect(configMap({ metadata: { name: 'kube-root-ca.crt' } })).toBe(false);
  expect(configMap({ metadata: { namespace: 'kube-public', name: 'cluster-info' } })).toBe(false);
  expect(secret({ metadata: { name: 'a' } })).toBe(true);
  expect(secret({ metadata: { namespace: 'kube-system', name: 'bootstrap-token-abcdef' } })).toBe(false);
  const annotations = { 'kubernetes.io/service-account.name': 'default' };
  expect(secret({ metadata: { name: 'a', annotations } })).toBe(false);
});

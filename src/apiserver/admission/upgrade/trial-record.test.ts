import { expect, test } from 'vitest';
import { resources } from '../../../api/types.ts';
import { encodeTrial, trialObject } from '../../../api/upgrade-trial.ts';
import { createTestApi, grant } from '../../testing/test-api.ts';

const { configMaps } = resources;
const record = encodeTrial({ fromVersion: '0.2.0', fromLevel: 6, startedAt: '', isFinalizing: false });
const finalizing = { data: { phase: 'finalizing' } };

async function setUp() {
  const { client, clientFor, find } = await createTestApi({ policy: true });
  const writer = clientFor(await grant(client, 'writer', { apiGroups: [''], resources: ['configmaps'], verbs: ['*'] }));
  return { client, writer, find };
}

test('only an administrator writes the record of a trial upgrade', async () => {
  const { client, writer } = await setUp();
  await expect(writer.create(configMaps, record)).rejects.toThrow('needs cluster-admin');
  await client.create(configMaps, record);
  await expect(writer.patch(configMaps, trialObject, 'merge', finalizing)).rejects.toThrow('needs cluster-admin');
  await client.patch(configMaps, trialObject, 'merge', finalizing);
  await expect(writer.delete(configMaps, trialObject)).rejects.toThrow('needs cluster-admin');
  await writer.create(configMaps, { metadata: { ...trialObject, name: 'other' } });
  await writer.create(configMaps, { metadata: { ...trialObject, namespace: 'default' } });
});

test('nobody deletes the record before the trial is being finalized', async () => {
  const { client, find } = await setUp();
  await client.create(configMaps, record);
  await expect(client.delete(configMaps, trialObject)).rejects.toThrow('trimast upgrade --finalize');
  await expect(client.deleteCollection(configMaps, { namespace: 'kube-system' })).rejects.toThrow('--finalize');
  await client.patch(configMaps, trialObject, 'merge', finalizing);
  await client.delete(configMaps, trialObject);
  expect(find(configMaps, trialObject)).toBeUndefined();
});

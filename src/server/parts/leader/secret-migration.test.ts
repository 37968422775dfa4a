import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Secret } from '../../../api/generated/types/core-v1.ts';
import { resources } from '../../../api/types.ts';
import { Encryption } from '../../../apiserver/encryption/index.ts';
import { createLocalClient } from '../../../apiserver/local-client.ts';
import { ResourceApi } from '../../../apiserver/resource-api.ts';
import { admin, namespace } from '../../../apiserver/testing/test-api.ts';
import {
  storageVersionMigrationController,
  storageVersionMigrations,
} from '../../../controllers/storage-version-migration/controller.ts';
import { hasEnded, type Migration } from '../../../controllers/storage-version-migration/plan.ts';
import { contextFor } from '../../../controllers/testing/harness.ts';
import { systemClock } from '../../../lib/clock.ts';
import { silentLogger } from '../../../lib/logger.ts';
import { createServiceAccountKey } from '../../../pki/service-account-key.ts';
import { createMemoryStore } from '../../../store/testing/memory-proposer.ts';

it('a storage version migration encrypts a Secret that was stored in plaintext', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'migration-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const serviceAccountKeyFile = join(directory, 'service-account.key');
  writeFileSync(serviceAccountKeyFile, createServiceAccountKey());
  const { store } = createMemoryStore();
  let encrypts = false;
  // The leader's own re-encryption does not run here.
  const encryption = new Encryption({
    store,
    forgetLog: async () => undefined,
    keyFiles: { serviceAccountKeyFile },
    mayWrite: () => encrypts,
    clock: systemClock,
    logger: silentLogger,
  });
  const client = createLocalClient(new ResourceApi({ store: encryption.store }), { user: admin });
  await client.create(resources.namespaces, namespace('default'));
  const key = { namespace: 'default', name: 's' };
  const data = { password: Buffer.from('correct horse battery staple').toString('base64') };
  await client.create<Secret>(resources.secrets, { apiVersion: 'v1', kind: 'Secret', metadata: key, data });
  const stored = () => Buffer.from(store.get('/registry/core/secrets/default/s')!.value).toString('latin1');
  expect(stored()).toContain(data.password);

  encrypts = true;
  const { context, stop } = contextFor(client);
  onTestFinished(stop);
  void storageVersionMigrationController(context, [resources.secrets]).run();
  const metadata = { name: 'secrets' };
  await client.create<Migration>(storageVersionMigrations, {
    apiVersion: 'storagemigration.k8s.io/v1',
    kind: 'StorageVersionMigration',
    metadata,
    spec: { resource: { group: '', resource: 'secrets' } },
  });
  const ended = async () => hasEnded(await client.get<Migration>(storageVersionMigrations, metadata));
  await expect.poll(ended, { timeout: 20_000 }).toBe(true);
  expect(stored()).not.toContain(data.password);
  expect((await client.get<Secret>(resources.secrets, key)).data).toEqual(data);
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { createLogger } from '../../lib/logger.ts';
import { createServiceAccountKey } from '../../pki/service-account-key.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { Encryption } from './index.ts';
import { KmsPlugin } from './testing/kms-plugin.ts';

const key = '/registry/apps/deployments/default/d';
const range = { key: '/registry/apps/deployments/', end: '/registry/apps/deployments0' };

let dir: string;
let plugin: KmsPlugin;
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'kms-'));
  plugin = new KmsPlugin();
  await plugin.listen(join(dir, 'kms.sock'));
  writeFileSync(join(dir, 'sa.key'), createServiceAccountKey());
  const kms = { apiVersion: 'v2', name: 'test', endpoint: `unix://${dir}/kms.sock` };
  const resources = [{ resources: ['*.apps'], providers: [{ kms }] }];
  const file = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration', resources };
  writeFileSync(join(dir, 'encryption.json'), JSON.stringify(file));
});
afterEach(() => {
  plugin.close();
  rmSync(dir, { recursive: true, force: true });
});

const put = (value: string) => ({
  compare: [],
  success: [{ type: 'put' as const, key, value: Buffer.from(value) }],
});

it('calls the KMS plugin only to fetch keys, not for every read or write', async () => {
  const { store } = createMemoryStore();
  const master = async () => {
    const encryption = new Encryption({
      store,
      keyFiles: { serviceAccountKeyFile: join(dir, 'sa.key') },
      configurationFile: join(dir, 'encryption.json'),
      mayWrite: () => true,
      clock: systemClock,
      logger: createLogger('test'),
    });
    await encryption.ready();
    return encryption;
  };
  const first = await master();
  const second = await master();
  const seen: string[] = [];
  second.store.watch(range, {
    onEvents: (events) => seen.push(...events.map(({ current }) => Buffer.from(current.value).toString())),
    onClose: (error) => seen.push(error.message),
  });
  await first.store.transact(put('{"a":1}'));
  await first.store.transact(put('{"a":2}'));
  expect(Buffer.from(store.get(key)!.value).toString('latin1')).toMatch(/^k8s:enc:kms:v2:test:/);
  await second.store.linearizable();
  expect(Buffer.from(second.store.get(key)!.value).toString()).toBe('{"a":2}');
  await expect.poll(() => seen).toEqual(['{"a":1}', '{"a":2}']);
  expect(plugin.asked).toEqual({ status: 1, encrypt: 1, decrypt: 2 });

  // A master that starts while the plugin is down reports why it cannot read, and recovers once the plugin responds.
  plugin.failure = 'sealed';
  const third = await master();
  expect(() => third.store.get(key)!.value).toThrow(/KMS plugin "test" has not decrypted the key of this value yet/);
  await expect(third.store.transact(put('{"a":3}'))).rejects.toThrow('sealed');
  plugin.failure = undefined;
  await expect.poll(() => Buffer.from(tryTo(() => third.store.get(key)!.value)).toString()).toBe('{"a":2}');
  for (const one of [first, second, third]) one.close();
});

function tryTo(read: () => Uint8Array): Uint8Array {
  try {
    return read();
  } catch {
    return Buffer.alloc(0);
  }
}

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { systemClock } from '../../lib/clock.ts';
import { createLogger } from '../../lib/logger.ts';
import { createServiceAccountKey } from '../../pki/service-account-key.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { createLocalClient } from '../local-client.ts';
import { ResourceApi } from '../resource-api.ts';
import { admin, configMap, namespace } from '../testing/test-api.ts';
import { Encryption } from './index.ts';
import { oldFormsKey } from './old-forms.ts';

const secretKey = '/registry/core/secrets/default/s';
const text = 'correct horse battery staple';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'encryption-'));
  writeFileSync(join(dir, 'service-account.key'), createServiceAccountKey());
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function secret(name: string, value = text) {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace: 'default' },
    stringData: { password: value },
  };
}

/** Tests can change `mayWrite` through the returned `state`. */
async function createCluster({ mayWrite = true } = {}) {
  const raw = createMemoryStore();
  const state = { mayWrite };
  const keyFiles = { serviceAccountKeyFile: join(dir, 'service-account.key') };
  const forgotten: number[] = [];
  const open = () =>
    new Encryption({
      store: raw.store,
      forgetLog: async (index) => void forgotten.push(index),
      keyFiles,
      mayWrite: () => state.mayWrite,
      clock: systemClock,
      logger: createLogger('test'),
    });
  const encryption = open();
  const api = new ResourceApi({ store: encryption.store });
  const client = createLocalClient(api, { user: admin });
  await client.create(resources.namespaces, namespace('default'));
  const lead = (one = encryption) => {
    const ending = new AbortController();
    void one.keepCurrent({ client, term: 1, signal: ending.signal });
    return () => ending.abort();
  };
  const stored = (key = secretKey) => Buffer.from(raw.store.get(key)!.value).toString('latin1');
  const logged = () => raw.proposer.log.map(({ command }) => Buffer.from(command).toString('latin1')).join('\n');
  const read = async (name = 's') => {
    const { data } = await client.get<Secret>(resources.secrets, { namespace: 'default', name });
    return Buffer.from(data!.password!, 'base64').toString();
  };
  return { raw, state, encryption, open, client, lead, stored, logged, read, forgotten };
}

const encoded = Buffer.from(text).toString('base64');

describe('Encryption', () => {
  it('encrypts Secrets in the log and the state, and leaves ConfigMaps in plaintext', async () => {
    const { client, stored, logged, read } = await createCluster();
    await client.create(resources.secrets, secret('s'));
    await client.create(resources.configMaps, configMap('c', { a: 'plain as day' }));
    expect(stored()).toMatch(/^k8s:enc:trimast:v1:[0-9a-f]{8}:/);
    expect(logged()).not.toContain(encoded);
    expect(logged()).toContain('plain as day');
    expect(await read()).toBe(text);
  });

  it('lets clients update, patch, list, watch and delete an encrypted Secret', async () => {
    const { client } = await createCluster();
    const events: string[] = [];
    const ending = new AbortController();
    const watching = (async () => {
      const options = { resourceVersion: '0', signal: ending.signal };
      for await (const event of client.watch<Secret>(resources.secrets, options)) {
        events.push(`${event.type} ${Buffer.from((event.object as Secret).data!.password!, 'base64')}`);
        if (event.type === 'DELETED') return;
      }
    })();
    const created = await client.create<Secret>(resources.secrets, secret('s', 'one'));
    const changed = { ...created, data: { password: Buffer.from('two').toString('base64') } };
    await client.update(resources.secrets, changed);
    await expect(client.update(resources.secrets, { ...created, data: {} })).rejects.toThrow('has been modified');
    const key = { namespace: 'default', name: 's' };
    await client.patch(resources.secrets, key, 'merge', { stringData: { password: 'three' } });
    const { items } = await client.list<Secret>(resources.secrets, {});
    expect(items.map(({ data }) => Buffer.from(data!.password!, 'base64').toString())).toEqual(['three']);
    await client.delete(resources.secrets, key);
    await watching;
    ending.abort();
    expect(events).toEqual(['ADDED one', 'MODIFIED two', 'MODIFIED three', 'DELETED three']);
  });

  it('lets a Secret whose key is lost be deleted on explicit request', async () => {
    const { raw, client, encryption } = await createCluster();
    const value = Buffer.from('k8s:enc:aescbc:v1:lost:data');
    await raw.store.transact({ compare: [], success: [{ type: 'put', key: secretKey, value }] });
    await expect(client.list(resources.secrets)).rejects.toThrow('cannot be decrypted');
    const target = { resource: resources.secrets, namespace: 'default', name: 's' };
    await new ResourceApi({ store: encryption.store }).deleteUnreadable({ user: admin }, target);
    expect((await client.list(resources.secrets)).items).toEqual([]);
  });

  it('re-encrypts a stale value on a write that changes nothing, but does not rewrite a current value', async () => {
    const { state, client, stored } = await createCluster({ mayWrite: false });
    const touch = async () =>
      (await client.patch(resources.secrets, { namespace: 'default', name: 's' }, 'merge', {})).metadata
        ?.resourceVersion;
    const created = await client.create<Secret>(resources.secrets, secret('s'));
    expect(await touch()).toBe(created.metadata?.resourceVersion);
    state.mayWrite = true;
    const rewritten = await touch();
    expect(stored()).toMatch(/^k8s:enc:/);
    expect(await touch()).toBe(rewritten);
  });

  it('encrypts existing Secrets once all masters can read encrypted values', async () => {
    const { state, client, lead, stored, read, encryption } = await createCluster({ mayWrite: false });
    await client.create(resources.secrets, secret('s'));
    expect(stored()).toContain(encoded);
    expect(await encryption.status()).toMatchObject({ enabled: false, activeKey: undefined });
    state.mayWrite = true;
    const end = lead();
    await expect.poll(() => stored()).toMatch(/^k8s:enc:trimast:v1:/);
    end();
    expect(await read()).toBe(text);
  });

  it('re-encrypts a Secret after a rotation, then compacts the history and drops the old key', async () => {
    const { raw, encryption, open, client, lead, read, stored } = await createCluster();
    await client.create(resources.secrets, secret('s'));
    const before = (await encryption.status()).activeKey!;
    // Rotates on a master that is not the leader.
    const after = await open().rotate();
    expect(after).not.toBe(before);
    const old = raw.store.revision;
    const end = lead();
    await expect.poll(() => stored()).toContain(after);
    expect(encryption.store.get(secretKey, old)!.value).toEqual(encryption.store.get(secretKey)!.value);
    await expect.poll(async () => (await encryption.status()).keys).toHaveLength(1);
    expect(() => raw.store.get(secretKey, old)).toThrow(/compacted/);
    end();
    expect(await read()).toBe(text);
  });

  it('makes every master purge its Raft log once, past the last plaintext entry', async () => {
    const { raw, state, client, lead, open, stored, forgotten } = await createCluster({ mayWrite: false });
    await client.create(resources.secrets, secret('s'));
    await client.create(resources.secrets, secret('gone'));
    await client.delete(resources.secrets, { namespace: 'default', name: 'gone' });
    const masters = [open(), open()];
    for (const master of masters) await master.ready();
    state.mayWrite = true;
    const end = lead();
    await expect.poll(() => forgotten).toHaveLength(2);
    expect(stored()).toMatch(/^k8s:enc:trimast:v1:/);
    const [index] = forgotten;
    const holdsText = ({ command }: { command: Uint8Array }) => Buffer.from(command).includes(encoded);
    expect(raw.proposer.log.findLastIndex(holdsText)).toBeLessThan(index!);
    const { compactedRevision, revision } = raw.store;
    for (let at = compactedRevision; at <= revision; at++)
      expect(
        raw.store
          .range({ key: '', end: '', revision: at })
          .items.some(({ value }) => Buffer.from(value).includes(encoded)),
      ).toBe(false);
    end();

    // The next leader finds the marker and does not repeat the work. A master that was down purges its log on start.
    const endNext = lead(open());
    await open().ready();
    await expect.poll(() => forgotten).toEqual([index, index, index]);
    expect(raw.store.compactedRevision).toBe(compactedRevision);
    endNext();
  });

  it('neither purges the log nor compacts if nothing was stored in plaintext', async () => {
    const { raw, client, lead, open, forgotten } = await createCluster();
    await client.create(resources.secrets, secret('s'));
    await open().ready();
    const end = lead();
    await expect.poll(() => raw.store.get(oldFormsKey)).toBeDefined();
    expect([forgotten, raw.store.compactedRevision]).toEqual([[], 1]);
    end();
  });

  it('rewraps the data keys when the service account key is replaced while a master runs', async () => {
    const { client, lead, open, encryption } = await createCluster();
    await client.create(resources.secrets, secret('s'));
    const end = lead();
    writeFileSync(join(dir, 'service-account.key'), createServiceAccountKey());
    await expect.poll(() => open().problem, { timeout: 10_000 }).toBeUndefined();
    end();
    encryption.close();
  });

  it('reports the mismatch when the master has a different wrapping key', async () => {
    const { client, open } = await createCluster();
    await client.create(resources.secrets, secret('s'));
    writeFileSync(join(dir, 'service-account.key'), createServiceAccountKey());
    const other = createLocalClient(new ResourceApi({ store: open().store }), { user: admin });
    await expect(other.get(resources.secrets, { namespace: 'default', name: 's' })).rejects.toThrow(
      /cannot be decrypted: data key \w+ was wrapped with keys that this master does not have/,
    );
  });
});

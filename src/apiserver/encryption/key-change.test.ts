import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { createLogger } from '../../lib/logger.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { dataKeysKey, decodeDataKeys, openDataKey, withWrappings } from './data-keys.ts';
import { exportedKeysKey, exportWarning } from './exported-keys.ts';
import { Encryption } from './index.ts';
import { wrappingKeysOf } from './wrapping-keys.ts';

const [oldKey, newKey, thirdKey] = ['o', 'n', 't'].map((letter) => letter.repeat(32)) as [string, string, string];
const keysOf = (...lines: string[]) => wrappingKeysOf(lines.join('\n'), 'test');
const idsOf = (...lines: string[]) => keysOf(...lines).map(({ id }) => id);
const secretKey = '/registry/core/secrets/default/s';

/** Two masters with a key file each. Both start with the old key, and the store holds one Secret. */
async function createCluster() {
  const dir = mkdtempSync(join(tmpdir(), 'key-change-'));
  const { store } = createMemoryStore();
  const state = { isSecondUp: true, nowMs: Date.parse('2026-01-01T00:00:00Z') };
  const give = (name: string, ...lines: string[]) => writeFileSync(join(dir, name), lines.join('\n'));
  const start = (name: string): Encryption => {
    const master = new Encryption({
      store,
      keyFiles: { serviceAccountKeyFile: join(dir, name) },
      askOthers: async () => [{ name: 'b', keyIds: state.isSecondUp ? start('b').wrappingKeyIds() : undefined }],
      mayWrite: () => true,
      clock: { ...systemClock, nowMs: () => state.nowMs },
      logger: createLogger('test'),
    });
    onTestFinished(() => master.close());
    return master;
  };
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const giveAll = (...lines: string[]) => ['a', 'b'].map((name) => give(name, ...lines));
  giveAll(oldKey);
  const put = { type: 'put' as const, key: secretKey, value: Buffer.from('{}') };
  await start('a').store.transact({ compare: [], success: [put] });
  const record = () => decodeDataKeys(store.get(dataKeysKey)!.value);
  const opens = (key: string) => {
    try {
      return record().keys.some((entry) => entry.id === record().active && openDataKey(entry, keysOf(key)));
    } catch {
      return false;
    }
  };
  /**
   * Runs the leader's loop until every data key is wrapped with `key` and, with `untilOneKey`, only one data key
   * remains.
   */
  const lead = async (name: string, key: string, { untilOneKey = false } = {}) => {
    const ending = new AbortController();
    void start(name).keepCurrent({ client: undefined as never, term: 1, signal: ending.signal });
    const isDone = () => opens(key) && (!untilOneKey || record().keys.length === 1);
    await expect.poll(isDone, { timeout: 20_000 }).toBe(true);
    ending.abort();
  };
  const rotate = async () => {
    const warnings: string[] = [];
    await start('a').rotate((warning) => warnings.push(warning));
    return warnings.join('\n');
  };
  return { store, state, give, giveAll, start, record, opens, lead, rotate };
}

describe('a change of the wrapping key', () => {
  it('ends with a data key that the old key cannot unwrap, even while the files still hold the old key', async () => {
    const { giveAll, lead, rotate, opens, start, record } = await createCluster();
    giveAll(newKey, oldKey);
    await lead('a', newKey);
    await rotate();
    expect([opens(oldKey), opens(newKey)]).toEqual([false, true]);
    await lead('b', newKey, { untilOneKey: true });
    expect(opens(oldKey)).toBe(false);
    // Simulates a restore from a keys file that holds both keys. The retired key must not be used for wrapping again.
    expect(withWrappings(record(), keysOf(newKey, oldKey), keysOf(newKey))).toBeUndefined();
    giveAll(newKey);
    expect(Buffer.from(start('b').store.get(secretKey)!.value).toString()).toBe('{}');
  }, 30_000);

  it('keeps the old key for a master that lacks the new one, and warns', async () => {
    const { give, rotate, start } = await createCluster();
    give('a', newKey, oldKey);
    expect(await rotate()).toMatch(/older key can still decrypt.*b does not list the new key first/);
    expect(start('b').problem).toBeUndefined();
    expect((await start('a').status()).warnings?.join()).toContain('encryption rotate');
  });

  it('keeps the old key while a master is unreachable, but does not use a retired key again', async () => {
    const { giveAll, state, rotate, opens } = await createCluster();
    giveAll(newKey, oldKey);
    state.isSecondUp = false;
    expect(await rotate()).toMatch(/b does not respond/);
    expect(opens(oldKey)).toBe(true);
    state.isSecondUp = true;
    await rotate();
    state.isSecondUp = false;
    await rotate();
    expect([opens(oldKey), opens(newKey)]).toEqual([false, true]);
  });

  it('is refused if another master could not unwrap the new data key', async () => {
    const { give, rotate, record } = await createCluster();
    const before = record();
    give('a', thirdKey);
    await expect(rotate()).rejects.toThrow('b would be unable to read Secrets');
    expect(record()).toEqual(before);
  });

  it('can be reverted by putting the old key first', async () => {
    const { giveAll, rotate, lead, start } = await createCluster();
    giveAll(newKey, oldKey);
    await lead('a', newKey);
    await rotate();
    giveAll(oldKey, newKey);
    await lead('a', oldKey);
    giveAll(oldKey);
    expect(start('b').problem).toBeUndefined();
  });
});

describe('the warning about exported keys', () => {
  it('appears after a rotation retires the exported keys, until the next export', async () => {
    const { giveAll, rotate, start } = await createCluster();
    await start('a').recordExport(idsOf(oldKey));
    expect(await rotate()).toBe('');
    giveAll(newKey, oldKey);
    expect(start('b').exportWarning()).toBeUndefined();
    expect(await rotate()).toMatch(/exported at 2026-01-01.* cannot decrypt new state backups.*backup keys/);
    expect(start('b').exportWarning()).toContain('cannot decrypt new state backups');
    await start('a').recordExport(idsOf(newKey, oldKey));
    expect(start('b').exportWarning()).toBeUndefined();
  });

  it('appears after a key change if no export is recorded', async () => {
    const { giveAll, rotate, start } = await createCluster();
    expect(start('a').exportWarning()).toBeUndefined();
    giveAll(newKey, oldKey);
    expect(await rotate()).toContain('backup keys');
  });

  it('appears if a backup exists and no export is recorded, unless an earlier version may have exported the keys', async () => {
    const { start, record } = await createCluster();
    const lastBackupAt = '2026-01-02T00:00:00Z';
    expect(start('a').exportWarning(lastBackupAt)).toMatch(/no export.*restored.*Unless you have/);
    const { format, active, keys, files } = record();
    expect(exportWarning({ format, active, keys, files }, undefined, lastBackupAt)).toBeUndefined();
    await start('a').recordExport(idsOf(oldKey));
    expect(start('a').exportWarning(lastBackupAt)).toBeUndefined();
  });

  it('appears if all exported keys were first used after the newest backup', async () => {
    const { giveAll, rotate, start, state, lead } = await createCluster();
    state.nowMs = Date.parse('2026-02-01T00:00:00Z');
    giveAll(newKey, oldKey);
    await lead('a', newKey);
    await rotate();
    await start('a').recordExport(idsOf(newKey));
    expect(start('a').exportWarning('2026-01-31T00:00:00Z')).toContain('Keep the previous keys file');
    expect(start('a').exportWarning('2026-02-02T00:00:00Z')).toBeUndefined();
    await start('a').recordExport(idsOf(newKey, oldKey));
    expect(start('a').exportWarning('2026-01-31T00:00:00Z')).toBeUndefined();
  });

  it('states the export time from a stored record of format 1', async () => {
    const { store, start } = await createCluster();
    const value = Buffer.from('{"format":1,"exportedAt":"2025-05-05T05:05:05.000Z","keyIds":["0123456789abcdef"]}');
    await store.transact({ compare: [], success: [{ type: 'put', key: exportedKeysKey, value }] });
    expect(start('a').exportWarning()).toContain('2025-05-05T05:05:05.000Z');
  });
});

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Encryption } from '../../apiserver/encryption/index.ts';
import type { CompactableStore } from '../../apiserver/encryption/old-forms.ts';
import { systemClock } from '../../lib/clock.ts';
import { createLogger } from '../../lib/logger.ts';
import { createServiceAccountKey } from '../../pki/service-account-key.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { adoptDataKeys, requireDataKeys } from './data-keys.ts';
import { stateOfBackup } from './state-folder.ts';

const key = '/registry/core/secrets/default/s';

let dir: string;
let [old, own, other]: [string, string, string] = ['', '', ''];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'data-keys-'));
  [old, own, other] = ['old', 'own', 'other'].map((name) => {
    const file = join(dir, `${name}.key`);
    writeFileSync(file, createServiceAccountKey());
    return file;
  }) as [string, string, string];
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function encryption(store: CompactableStore, serviceAccountKeyFile: string): Encryption {
  const rest = { mayWrite: () => true, clock: systemClock, logger: createLogger('test') };
  return new Encryption({ store, keyFiles: { serviceAccountKeyFile }, ...rest });
}

/** Returns the state of a cluster that has one Secret, encrypted under the key `old`. */
async function backup() {
  const { store } = createMemoryStore();
  const put = { type: 'put' as const, key, value: Buffer.from('{"secret":1}') };
  await encryption(store, old).store.transact({ compare: [], success: [put] });
  return stateOfBackup(store.snapshotStream(), 7);
}

/** Returns the Secret as masters with this key would read it from the state. */
function readBy(state: Awaited<ReturnType<typeof backup>>, keyFile: string): string {
  const { state: content } = state.machine;
  const raw = { get: (name: string) => content.get(name) } as unknown as CompactableStore;
  return Buffer.from(encryption(raw, keyFile).store.get(key)!.value).toString();
}

describe('adoptDataKeys', () => {
  it('rewraps the data keys with the key of the new masters', async () => {
    const state = await backup();
    expect(() => readBy(state, own)).toThrow('cannot be decrypted');
    const candidates = [join(dir, 'missing'), other, old];
    expect(adoptDataKeys(state, { serviceAccountKeyFile: own }, candidates)).toBe(old);
    expect(readBy(state, own)).toBe('{"secret":1}');
  });

  it('changes nothing if the key is the same', async () => {
    const state = await backup();
    const { revision } = state.machine.state;
    expect(adoptDataKeys(state, { serviceAccountKeyFile: old }, [])).toBeUndefined();
    expect(state.machine.state.revision).toBe(revision);
  });

  it('names the missing key and the files that it searched', async () => {
    const state = await backup();
    rmSync(old);
    expect(() => adoptDataKeys(state, { serviceAccountKeyFile: own }, [other])).toThrow(
      /Secrets are encrypted, and the key for them is missing: .* --key FILE\. Searched .*own\.key, .*other\.key/,
    );
  });
});

describe('requireDataKeys', () => {
  it("finds the key among the new masters' keys or in candidate files, and does not change the state", async () => {
    const state = await backup();
    const { revision } = state.machine.state;
    requireDataKeys(state, [readFileSync(old, 'utf8')], []);
    requireDataKeys(state, [], [other, old]);
    expect(state.machine.state.revision).toBe(revision);
    rmSync(old);
    expect(() => requireDataKeys(state, [readFileSync(own, 'utf8')], [other])).toThrow('--key FILE');
  });
});

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import type { Nftables } from '../../network/nftables/index.ts';
import { NetworkView } from '../../network/view.ts';
import { Encryption, type EncryptionOptions } from './encryption.ts';

test.each([
  { mode: undefined, hasKey: false, isLive: true, isOn: false },
  { mode: undefined, hasKey: true, isLive: true, isOn: true },
  { mode: 'none', hasKey: true, isLive: false, isOn: true },
  { mode: 'none', hasKey: true, isLive: true, isOn: false },
  { mode: 'wireguard', hasKey: false, isLive: false, isOn: true },
  { mode: 'of a later version', hasKey: false, isLive: true, isOn: true },
])('only a live master that reports "none" turns encryption off: %o', async ({ mode, hasKey, isLive, isOn }) => {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-encryption-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const keyDir = join(directory, 'wireguard');
  if (hasKey) mkdirSync(keyDir);
  const view = new NetworkView();
  view.encryption = mode === undefined ? undefined : { mode, clusterRanges: [] };
  const live = isLive ? Promise.resolve() : new Promise<void>(() => {});
  const encryption = new Encryption({ keyDir, view, live, clock: systemClock, onDue() {} } as EncryptionOptions);
  await Promise.resolve();
  expect(encryption.isOn).toBe(isOn);
});

test('stop ends an apply that is still waiting for the kernel to accept the nftables guard table', async () => {
  const never = new Promise<void>(() => {});
  const nftables = { set: () => never } as Partial<Nftables>;
  const options = { keyDir: '/nonexistent', view: new NetworkView(), live: never, nftables };
  const encryption = new Encryption(options as EncryptionOptions);
  const applying = encryption.apply(undefined, []);
  encryption.stop();
  await expect(applying).rejects.toThrow('the agent is stopping');
});

import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type KeyRequest, KeyStore, keyLifeMs } from './keys.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'trimast-keys-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Each call uses a new KeyStore, like a restarted agent. */
const reconcile = (request: Partial<KeyRequest> = {}) =>
  new KeyStore(directory).reconcile({
    published: undefined,
    isRotationRequested: false,
    nowMs: Date.now(),
    ...request,
  });
const keyFile = () => new KeyStore(directory).file;

test('derives the public key of RFC 7748, section 6.1', async () => {
  const base64 = (hex: string) => Buffer.from(hex, 'hex').toString('base64');
  writeFileSync(keyFile(), base64('77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a'));
  expect((await reconcile()).current).toBe(base64('8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a'));
});

test('replaces a damaged key with a new one of mode 0600, and keeps it', async () => {
  writeFileSync(keyFile(), 'short');
  const first = await reconcile();
  expect(statSync(keyFile()).mode & 0o777).toBe(0o600);
  expect(await reconcile({ published: first.current })).toEqual({ current: first.current, toPublish: first.current });
});

test.each([
  ['its age', () => ({ nowMs: Date.now() + keyLifeMs + 60_000 })],
  ['a request', () => ({ isRotationRequested: true })],
])('a key that is due for rotation by %s stays in use until the Node publishes the next key', async (_, due) => {
  const { current } = await reconcile();
  const secret = readFileSync(keyFile(), 'utf8');
  const { toPublish } = await reconcile({ published: current, ...due() });
  expect(toPublish).not.toBe(current);
  expect(await reconcile({ published: current, ...due() })).toEqual({ current, toPublish });
  expect(readFileSync(keyFile(), 'utf8')).toBe(secret);
  await reconcile({ published: toPublish });
  expect(await reconcile({ published: toPublish })).toEqual({ current: toPublish, toPublish });
});

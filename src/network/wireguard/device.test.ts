import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { configureDevice, wireguardProblem } from './device.ts';

let root: string;
let keyDirectory: string;
let wanted: { publicKey: string; keyFile: string; peers: [] };

/** Installs a `wg` that opens keys only below `readable`, as under an AppArmor profile, and has only the device wg0. */
function confineWg(readable: string): void {
  const script = `#!/bin/sh
    [ "$1" != show ] || printf '(none)\\t(none)\\t0\\toff\\n'
    [ "$3" = private-key ] || exit 0
    case $4 in '${readable}'/*) ;; *) echo 'fopen: Permission denied' >&2; exit 1 ;; esac
    [ "$2" = wg0 ] || { echo 'Unable to modify interface: No such device' >&2; exit 1; }
    { ls -l "$4" | cut -c1-10; cat "$4"; } >'${root}/received'`;
  writeFileSync(join(root, 'bin/wg'), script, { mode: 0o755 });
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'trimast-wg-'));
  keyDirectory = join(root, 'etc/wireguard');
  wanted = { publicKey: 'new', keyFile: join(root, 'private.key'), peers: [] };
  writeFileSync(wanted.keyFile, 'secret\n', { mode: 0o600 });
  mkdirSync(join(root, 'bin'));
  writeFileSync(join(root, 'bin/wireguard-go'), '#!/bin/sh\n', { mode: 0o755 });
  vi.stubEnv('PATH', `${root}/bin:${process.env.PATH}`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

test('an unconfined wg reads the key in place', async () => {
  confineWg(root);
  await configureDevice('wg0', wanted, keyDirectory);
  expect(readFileSync(join(root, 'received'), 'utf8')).toContain('secret');
  expect(existsSync(keyDirectory)).toBe(false);
});

test("a confined wg gets a private copy of the key, and only the administrator's files remain", async () => {
  confineWg(keyDirectory);
  mkdirSync(keyDirectory, { recursive: true });
  writeFileSync(join(keyDirectory, 'wg0.conf'), '');
  await configureDevice('wg0', wanted, keyDirectory);
  expect(readFileSync(join(root, 'received'), 'utf8')).toBe('-rw-------\nsecret\n');
  expect(readdirSync(keyDirectory)).toEqual(['wg0.conf']);
});

test('removes the key copy that a killed agent left', async () => {
  confineWg(keyDirectory);
  mkdirSync(keyDirectory, { recursive: true });
  writeFileSync(join(keyDirectory, 'wg0.temporary-key'), 'secret\n');
  await configureDevice('wg0', { ...wanted, publicKey: '(none)' }, keyDirectory);
  expect(readdirSync(keyDirectory)).toEqual([]);
});

test('the preflight accepts a confined wg, and names AppArmor if wg can read no key at all', async () => {
  confineWg(keyDirectory);
  expect(await wireguardProblem(keyDirectory)).toBeUndefined();
  confineWg('/nowhere');
  expect(await wireguardProblem(keyDirectory)).toContain('AppArmor');
  await expect(configureDevice('wg0', wanted, keyDirectory)).rejects.toThrow('AppArmor');
  expect(readdirSync(keyDirectory)).toEqual([]);
});

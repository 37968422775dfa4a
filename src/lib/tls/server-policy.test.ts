import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, connect, createServer } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { serverTls, type TlsPolicy, useTlsPolicy } from './server-policy.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-tls-policy-'));
const pki = new PkiDirectory(folder);
await pki.init('test');
await pki.ensure('server', { commonName: 'server', organizations: [], usages: ['server'], ips: ['127.0.0.1'] });
afterAll(() => {
  useTlsPolicy(undefined);
  rmSync(folder, { recursive: true });
});

const clients = {
  cbc: { maxVersion: 'TLSv1.2', ciphers: 'ECDHE+SHA1' },
  gcm: { maxVersion: 'TLSv1.2', ciphers: 'ECDHE+AESGCM' },
  chacha: { maxVersion: 'TLSv1.2', ciphers: 'ECDHE+CHACHA20' },
  tls13: { minVersion: 'TLSv1.3' },
} satisfies Record<string, ConnectionOptions>;

test.each<[TlsPolicy | undefined, string[]]>([
  [undefined, ['cbc', 'gcm', 'chacha', 'tls13']],
  [{}, ['gcm', 'chacha', 'tls13']],
  [{ minVersion: '1.3' }, ['tls13']],
  [{ cipherSuites: ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'] }, ['gcm', 'tls13']],
  [{ cipherSuites: ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'] }, ['tls13']],
])('a server with the TLS policy %j accepts the clients %j', async (policy, expected) => {
  useTlsPolicy(policy);
  const { caFile, certFile, keyFile } = pki.files('server');
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile), ...serverTls() });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const admitted: string[] = [];
  for (const [name, options] of Object.entries(clients)) {
    const socket = connect({ host: '127.0.0.1', port, ca: readFileSync(caFile), ...options });
    await new Promise((resolve) =>
      socket.once('secureConnect', () => resolve(admitted.push(name))).on('error', resolve),
    );
    socket.destroy();
  }
  server.close();
  expect(admitted).toEqual(expected);
});

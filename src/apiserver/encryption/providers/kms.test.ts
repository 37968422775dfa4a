import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { KeyManagementService } from '../../../gen/kubernetes/kms/v2/kms_pb.ts';
import { systemClock } from '../../../lib/clock.ts';
import { addService } from '../../../lib/grpc/service.ts';
import { KmsCipher } from './kms.ts';

type Faults = Partial<Record<'status' | 'encrypt' | 'decrypt', object>>;

/** Starts a KMS plugin whose responses have the fields in `faults` overridden, and returns its socket path. */
async function startPlugin(faults: Faults): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'kms-'));
  const path = join(folder, `${basename(folder)}.sock`);
  const server = new grpc.Server();
  addService(server, KeyManagementService, {
    status: (_, reply) => reply(null, { version: 'v2', healthz: 'ok', keyId: 'k', ...faults.status }),
    encrypt: ({ request }, reply) => reply(null, { ciphertext: request.plaintext, keyId: 'k', ...faults.encrypt }),
    decrypt: ({ request }, reply) => reply(null, { plaintext: request.ciphertext, ...faults.decrypt }),
  });
  await new Promise((resolve) => server.bindAsync(`unix:${path}`, grpc.ServerCredentials.createInsecure(), resolve));
  onTestFinished(() => {
    server.forceShutdown();
    rmSync(folder, { recursive: true, force: true });
  });
  return path;
}

function cipherAt(endpoint: string): KmsCipher {
  const cipher = new KmsCipher({ name: 'p', endpoint, timeoutMs: 30_000 }, systemClock);
  onTestFinished(() => cipher.close());
  return cipher;
}

test.each<[Faults, string]>([
  [{ status: { version: 'v9' } }, 'API version "v9"'],
  [{ status: { keyId: '' } }, 'empty key ID'],
  [{ encrypt: { keyId: '' } }, 'its status reports the key "k"'],
  [{ encrypt: { ciphertext: new Uint8Array() } }, 'empty ciphertext'],
  [{ encrypt: { ciphertext: new Uint8Array(1_025) } }, 'ciphertext has 1025 bytes'],
  [{ encrypt: { annotations: { plain: new Uint8Array() } } }, 'not a fully qualified domain name'],
  [{ decrypt: { plaintext: new Uint8Array() } }, 'empty plaintext'],
  [{ decrypt: { plaintext: new Uint8Array(32) } }, 'did not return the original plaintext'],
])('nothing is encrypted if the KMS plugin returns an invalid response (case %#)', async (faults, problem) => {
  const cipher = cipherAt(`unix://${await startPlugin(faults)}`);
  await expect(cipher.prepare()).rejects.toThrow(problem);
  expect(() => cipher.seal(Buffer.from('secret'), 'key')).toThrow();
});

test.runIf(process.platform === 'linux')('a plugin may listen on an abstract socket', async () => {
  const path = await startPlugin({});
  const relay = createServer((client) => {
    const plugin = connect(path).on('error', () => client.destroy());
    client
      .on('error', () => plugin.destroy())
      .pipe(plugin)
      .pipe(client);
  });
  await once(relay.listen(`\0${basename(path)}`), 'listening');
  onTestFinished(() => void relay.close());
  const [writer, reader] = [cipherAt(`unix:///@${basename(path)}`), cipherAt(`unix:///@${basename(path)}`)];
  await writer.prepare();
  const value = writer.seal(Buffer.from('secret'), 'key').subarray(writer.prefix.length);
  await reader.learn(value);
  expect(Buffer.from(reader.open(value, 'key')).toString()).toBe('secret');
});

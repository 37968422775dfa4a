/** A KMS v2 plugin for tests. Its key can be changed, and it can be made to fail. */
import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import * as grpc from '@grpc/grpc-js';
import { KeyManagementService } from '../../../gen/kubernetes/kms/v2/kms_pb.ts';
import { addService } from '../../../lib/grpc/service.ts';

export class KmsPlugin {
  keyId = 'key-1';
  failure: string | undefined;
  readonly asked = { status: 0, encrypt: 0, decrypt: 0 };
  readonly #server = new grpc.Server();

  async listen(path: string): Promise<void> {
    addService(this.#server, KeyManagementService, {
      status: (_call, callback) => {
        this.asked.status++;
        callback(null, { version: 'v2', healthz: this.failure ?? 'ok', keyId: this.keyId });
      },
      encrypt: ({ request }, callback) => {
        this.asked.encrypt++;
        const iv = randomBytes(16);
        const cipher = createCipheriv('aes-256-ctr', secretOf(this.keyId), iv);
        const ciphertext = Buffer.concat([iv, cipher.update(request.plaintext)]);
        callback(null, { ciphertext, keyId: this.keyId, annotations: { 'test.example.com': Buffer.from('kept') } });
      },
      decrypt: ({ request }, callback) => {
        this.asked.decrypt++;
        const { ciphertext, keyId, annotations } = request;
        if (this.failure !== undefined || Buffer.from(annotations['test.example.com'] ?? []).toString() !== 'kept') {
          callback({ code: grpc.status.UNAVAILABLE, details: this.failure ?? 'the annotation is missing' });
          return;
        }
        const decipher = createDecipheriv('aes-256-ctr', secretOf(keyId), ciphertext.subarray(0, 16));
        callback(null, { plaintext: decipher.update(ciphertext.subarray(16)) });
      },
    });
    await new Promise<void>((resolve, reject) => {
      const credentials = grpc.ServerCredentials.createInsecure();
      this.#server.bindAsync(`unix:${path}`, credentials, (error) => (error ? reject(error) : resolve()));
    });
  }

  close(): void {
    this.#server.forceShutdown();
  }
}

function secretOf(keyId: string): Buffer {
  return createHash('sha256').update(keyId).digest();
}

/** Implements `trimast.encryption.v1`, for administrators. */
import * as grpc from '@grpc/grpc-js';
import type { Encryption } from '../apiserver/encryption/index.ts';
import { identities } from '../apiserver/types.ts';
import { EncryptionService } from '../gen/trimast/encryption/v1/encryption_pb.ts';
import { addService, peerSubject } from '../lib/grpc/service.ts';

export function addEncryptionService(
  server: grpc.Server,
  encryption: Pick<Encryption, 'status' | 'rotate'> & Partial<Pick<Encryption, 'recordExport'>>,
): void {
  addService(server, EncryptionService, {
    getStatus: (call, callback) =>
      answer(call, callback, async () => {
        const { enabled, kinds, keys, activeKey, warnings = [] } = await encryption.status();
        return {
          enabled,
          warnings: [...warnings],
          kinds: kinds.map(({ kind, objects, forms, stale }) => ({
            name: kind,
            objects: BigInt(objects),
            forms: Object.fromEntries(Object.entries(forms).map(([form, count]) => [form, BigInt(count)])),
            stale: BigInt(stale),
          })),
          dataKeys: keys.map(({ id, madeAt }) => ({ id, madeAt, active: id === activeKey })),
        };
      }),
    rotateDataKey: (call, callback) =>
      answer(call, callback, async () => {
        const warnings: string[] = [];
        return { id: await encryption.rotate((warning) => warnings.push(warning)), warnings };
      }),
    recordKeysExport: (call, callback) =>
      answer(call, callback, async () => {
        if (!encryption.recordExport) throw new Error('this master does not record key exports');
        await encryption.recordExport(call.request.wrappingKeyIds);
        return {};
      }),
  });
}

function answer<Response>(
  call: Parameters<typeof peerSubject>[0],
  callback: grpc.sendUnaryData<Response>,
  action: () => Promise<Response>,
): void {
  const { commonName, organizations } = peerSubject(call);
  if (!organizations.includes(identities.mastersGroup)) {
    const details = `"${commonName}" is not an administrator: a certificate with the organization "${identities.mastersGroup}" is needed`;
    callback({ code: grpc.status.PERMISSION_DENIED, details });
    return;
  }
  action().then(
    (response) => callback(null, response),
    (error: Error) => callback({ code: grpc.status.FAILED_PRECONDITION, details: error.message }),
  );
}

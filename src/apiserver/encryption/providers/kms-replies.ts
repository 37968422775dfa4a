/**
 * Checks a KMS plugin's replies by Kubernetes' rules (`kmsv2/envelope.go`) before stored data depends on them. Pure.
 */
import type { EncryptResponse, StatusResponse } from '../../../gen/kubernetes/kms/v2/kms_pb.ts';

const versions = ['v2', 'v2beta1'];
const maxKeyIdBytes = 1024;
const maxCiphertextBytes = 1024;
const maxAnnotationsBytes = 32 * 1024;
const domainName = /^(?=.{1,253}\.?$)(?:[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?\.)+[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?\.?$/;

export function statusProblem({ healthz, version, keyId }: StatusResponse): string | undefined {
  if (healthz !== 'ok') return healthz || 'it is not healthy';
  if (!versions.includes(version)) return `it reports the API version ${JSON.stringify(version)}, but v2 is required`;
  return sizeProblem('key ID', Buffer.byteLength(keyId), maxKeyIdBytes);
}

/** `statusKeyId` is the key ID from the plugin's status. */
export function encryptProblem(
  { ciphertext, keyId, annotations }: EncryptResponse,
  statusKeyId: string,
): string | undefined {
  if (keyId !== statusKeyId)
    return `it encrypted with the key ${JSON.stringify(keyId)}, but its status reports the key ${JSON.stringify(statusKeyId)}`;
  const entries = Object.entries(annotations);
  const wrong = entries.find(([name]) => !domainName.test(name));
  if (wrong) return `its annotation key ${JSON.stringify(wrong[0])} is not a fully qualified domain name`;
  const bytes = entries.reduce((sum, [name, value]) => sum + name.length + value.length, 0);
  if (bytes > maxAnnotationsBytes) return `its annotations have ${bytes} bytes; the limit is ${maxAnnotationsBytes}`;
  return sizeProblem('ciphertext', ciphertext.length, maxCiphertextBytes);
}

function sizeProblem(what: string, bytes: number, maxBytes: number): string | undefined {
  if (bytes === 0) return `it returned an empty ${what}`;
  return bytes > maxBytes ? `its ${what} has ${bytes} bytes; the limit is ${maxBytes}` : undefined;
}

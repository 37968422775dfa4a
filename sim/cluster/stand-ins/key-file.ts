/** Stands in for `node:fs` where a master reads its service account key. The key never signs anything in a run. */
import { generateKeyPairSync } from 'node:crypto';

const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();

export function readFileSync(): string {
  return pem;
}

/**
 * Returns a JSON Web Signature with detached payload (RFC 7515, appendix F). `kubeadm join` compares it byte for byte.
 */
import { createHmac } from 'node:crypto';

export function detachedSignature(text: string, id: string, secret: string): string {
  const header = Buffer.from(JSON.stringify({ alg: 'HS256', kid: id })).toString('base64url');
  const payload = Buffer.from(text).toString('base64url');
  return `${header}..${createHmac('sha256', secret).update(`${header}.${payload}`).digest('base64url')}`;
}

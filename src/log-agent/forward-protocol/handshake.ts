/**
 * The handshake of Fluentd's forward protocol v1, in which both sides prove that they know the shared key without
 * sending it:
 *
 *     server  HELO  {nonce, auth, keepalive}
 *     client  PING  host name, salt, digest(salt + host name + nonce + key), user, digest(auth + user + password)
 *     server  PONG  accepted, reason, host name, digest(salt + host name + nonce + key)
 *
 * Digests are SHA-512 in hexadecimal. Some programs send the binary nonce and salts as strings, so these messages are
 * decoded with strings as bytes. Pure, except for the random salt.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { MsgpackReader, type MsgpackValue, MsgpackWriter } from '../../lib/msgpack/index.ts';

export const signInRefused = 'the receiver refused the credentials';

export interface ForwardCredentials {
  readonly sharedKey: string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
}

export interface Helo {
  readonly nonce: Buffer;
  /** Empty if the server does not require a user name. */
  readonly auth: Buffer;
}

export function digest(...parts: readonly (string | Buffer)[]): string {
  const hash = createHash('sha512');
  for (const part of parts) hash.update(part);
  return hash.digest('hex');
}

export function isSameDigest(one: string, other: string): boolean {
  return one.length === other.length && timingSafeEqual(Buffer.from(one), Buffer.from(other));
}

/** Returns undefined if the message is not a HELO. */
export function readHelo(message: Buffer): Helo | undefined {
  const [name, options] = parts(message);
  if (String(name) !== 'HELO' || typeof options !== 'object' || options === null) return undefined;
  const { nonce, auth } = options as { nonce?: MsgpackValue; auth?: MsgpackValue };
  return { nonce: bytesOf(nonce), auth: bytesOf(auth) };
}

/** Returns the PING message, and a function that checks the PONG and returns its problem, if any. */
export function writePing(
  { nonce, auth }: Helo,
  hostname: string,
  { sharedKey, username = '', password = '' }: ForwardCredentials,
): { readonly ping: Buffer; readonly problemOf: (pong: Buffer) => string | undefined } {
  const salt = randomBytes(16).toString('hex');
  const writer = new MsgpackWriter();
  writer.array(6);
  for (const text of ['PING', hostname, salt, digest(salt, hostname, nonce, sharedKey)]) writer.text(text);
  writer.text(username);
  writer.text(username === '' ? '' : digest(auth, username, password));
  const problemOf = (pong: Buffer) => {
    const [name, isAccepted, reason, server, proof] = parts(pong);
    if (String(name) !== 'PONG') return 'the receiver did not reply to the shared-key handshake with a PONG';
    if (isAccepted !== true) return `${signInRefused}: ${String(reason)}`;
    const expected = digest(salt, bytesOf(server), nonce, sharedKey);
    return isSameDigest(String(proof), expected)
      ? undefined
      : 'the receiver did not prove that it knows the shared key';
  };
  return { ping: writer.take(), problemOf };
}

function parts(message: Buffer): readonly MsgpackValue[] {
  const value = new MsgpackReader(message, 'bytes').read();
  return Array.isArray(value) ? value : [];
}

export function bytesOf(value: MsgpackValue | undefined): Buffer {
  return Buffer.isBuffer(value) ? value : Buffer.from(typeof value === 'string' ? value : '');
}

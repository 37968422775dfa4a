/** The server side of the handshake described in `handshake.ts`. */
import { randomBytes } from 'node:crypto';
import { MsgpackReader, MsgpackWriter } from '../../lib/msgpack/index.ts';
import { bytesOf, digest, type Helo, isSameDigest } from './handshake.ts';

export interface SentHelo extends Helo {
  readonly message: Buffer;
}

export function writeHelo(): SentHelo {
  const [nonce, auth] = [randomBytes(16), randomBytes(16)];
  const writer = new MsgpackWriter();
  writer.array(2);
  writer.text('HELO');
  writer.map(3);
  writer.text('nonce');
  writer.binary(nonce);
  writer.text('auth');
  writer.binary(auth);
  writer.text('keepalive');
  writer.boolean(true);
  return { nonce, auth, message: writer.take() };
}

/**
 * Checks a PING and builds the PONG. `problem` is set if the sender is refused.
 *
 * @throws MsgpackError
 */
export function writePong(
  ping: Buffer,
  { nonce, auth }: Helo,
  hostname: string,
  sharedKey: string,
  users: Readonly<Record<string, string>> | undefined,
): { readonly message: Buffer; readonly problem: string | undefined } {
  const value = new MsgpackReader(ping, 'bytes').read();
  const parts = Array.isArray(value) ? value : [];
  const [name, client, salt, proof, username, passwordProof] = parts.map((part) => bytesOf(part));
  const problem = (() => {
    if (parts.length !== 6 || String(name) !== 'PING') return 'invalid ping message';
    if (!isSameDigest(String(proof), digest(salt!, client!, nonce, sharedKey))) return 'shared_key mismatch';
    if (!users) return undefined;
    const password = Object.hasOwn(users, String(username)) ? users[String(username)]! : undefined;
    const expected = digest(auth, username!, password ?? randomBytes(16));
    return isSameDigest(String(passwordProof), expected) ? undefined : 'username/password mismatch';
  })();
  const writer = new MsgpackWriter();
  writer.array(5);
  writer.text('PONG');
  writer.boolean(problem === undefined);
  writer.text(problem ?? '');
  writer.text(hostname);
  writer.text(problem === undefined ? digest(salt!, hostname, nonce, sharedKey) : '');
  return { message: writer.take(), problem };
}

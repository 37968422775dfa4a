/**
 * A pre-shared token is a join token that is generated before its cluster exists. It has the form
 * `ROLE.ID.SECRET.EXPIRY`, with a join token's ID and 120-bit secret, and an expiry such as `20270131T120000Z`.
 *
 * It cannot contain the hash of a CA that does not exist yet. Instead, `init` stores a proof with the token: the HMAC
 * of the CA's hash, keyed with the secret. Masters give the proof to anyone, since it is valid only for that CA. A
 * joining host that finds the proof correct knows the CA, and continues with an ordinary join token.
 */
import { createHmac } from 'node:crypto';
import { createJoinToken, type JoinRole } from './join-token.ts';

export interface PresharedToken {
  readonly role: JoinRole;
  readonly id: string;
  readonly secret: string;
  readonly endsMs: number;
}

const minDistinctCharacters = 12;
const form = /^(worker|master)\.([a-z2-7]{8})\.([a-z2-7]{24})\.(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;

export function createPresharedToken(role: JoinRole, endsMs: number): PresharedToken {
  const { id, secret } = createJoinToken(role, '');
  if (!looksRandom(secret)) return createPresharedToken(role, endsMs);
  return { role, id, secret, endsMs: endsMs - (endsMs % 1_000) };
}

/** Catches placeholders such as `aaaa…`. A random secret has about 17 different characters. */
export function looksRandom(secret: string): boolean {
  return new Set(secret).size >= minDistinctCharacters;
}

export function formatPresharedToken({ role, id, secret, endsMs }: PresharedToken): string {
  return [role, id, secret, new Date(endsMs).toISOString().replace(/[-:]|\.\d+/g, '')].join('.');
}

/** Returns undefined if the text is not a complete pre-shared token. */
export function parsePresharedToken(text: string): PresharedToken | undefined {
  const [, role, id, secret, year, month, day, hour, minute, second] = form.exec(text) ?? [];
  const endsMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return role === undefined || Number.isNaN(endsMs)
    ? undefined
    : { role: role as JoinRole, id: id!, secret: secret!, endsMs };
}

/** Proves that a holder of the token vouches for the CA with this `authorityHash`. */
export function authorityProof(token: Pick<PresharedToken, 'secret'>, authority: string): string {
  return sign(token, `trimast-authority-1\n${authority}`);
}

/** Proves that a holder of the token answers `challenge` on a host that has no master data. */
export function emptyHostProof(token: Pick<PresharedToken, 'secret'>, address: string, challenge: string): string {
  return sign(token, `trimast-empty-host-1\n${address}\n${challenge}`);
}

function sign({ secret }: Pick<PresharedToken, 'secret'>, text: string): string {
  return createHmac('sha256', secret).update(text).digest('hex');
}

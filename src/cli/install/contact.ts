/**
 * Contacts a master from a host that has no certificate yet. It fetches the CA over an unverified connection and
 * compares it with the hash in the token. Only then does it send the secret, over a connection verified by that CA.
 */
import { type RequestOptions, request } from 'node:https';
import { isIP } from 'node:net';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import { parseCertificates } from '../../lib/tls/pem.ts';
import { authorityHash, formatJoinToken, parseJoinToken } from '../../server/join/join-token.ts';
import { machinePorts } from '../../server/join/machine-ports.ts';
import { authorityProof, type PresharedToken, parsePresharedToken } from '../../server/join/preshared-token.ts';
import type { Introduction } from '../../server/join/types.ts';
import { CliError } from '../cli-error.ts';

const timeoutMs = 30_000;
const connectTimeoutMs = 10_000;
/**
 * The largest accepted clock difference to the master. Certificates are backdated by five minutes, so they are still
 * valid at this difference.
 */
const allowedClockDifferenceMs = 4 * 60_000;
const mastersOrganization = 'trimast:masters';

/** The master could not be reached, or cannot serve the request now. A later attempt may succeed. */
export class MasterUnavailable extends CliError {}

export interface Target {
  readonly host: string;
  readonly port: number;
}

/** Parses `10.0.0.11`, `master.example:6443`, `[fd00::1]:6443` or `https://…`. @throws CliError */
export function parseTarget(text: string): Target {
  const bare = text.replace(/^https:\/\//, '').replace(/\/$/, '');
  if (isIP(bare) !== 0) return { host: bare, port: machinePorts.api };
  const [, bracketed, plain, port] = /^(?:\[([0-9a-fA-F:.]+)\]|([\w.-]+))(?::(\d+))?$/.exec(bare) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined || Number(port ?? 1) > 65_535)
    throw new CliError(
      `"${text}" is not a master address: expected a host and an optional port, such as 10.0.0.11 or master-1.example:6443`,
      {
        exitCode: 2,
      },
    );
  return { host, port: Number(port ?? machinePorts.api) };
}

export interface Contact {
  /** This host's source address in the connection to the master. */
  readonly localAddress: string;
  readonly authorities: string;
  /**
   * `identity` is a client certificate to present in addition to the token. @throws CliError with the master's message
   */
  ask<T>(path: string, body: object, identity?: { readonly cert: string; readonly key: string }): Promise<T>;
}

/** @throws CliError that says what is wrong and what to do */
export async function contactMaster(target: Target, tokenText: string, nowMs = Date.now()): Promise<Contact> {
  if (parsePresharedToken(tokenText.trim()))
    throw new CliError(
      'a token from "trimast token generate" works only in the file of "trimast join --config": for --token, create one on a master with "trimast token create"',
      { exitCode: 2 },
    );
  const token = parseJoinToken(tokenText.trim());
  if (!token)
    throw new CliError(
      'the token is incomplete or malformed: a token begins with "worker." or "master." and has four parts separated by dots; copy it again, or create one on a master with "trimast token create"',
      { exitCode: 2 },
    );
  const { value, localAddress } = await introduce(target);
  const authority = parseCertificates(value.authorities).find((one) => authorityHash(one) === token.authority);
  if (!authority)
    throw new CliError(
      `the token does not belong to the cluster at ${nameOf(target)}: use one created on a master there ("trimast token create"). Nothing secret was sent`,
    );
  checkClock(value.nowMs, nowMs, nameOf(target));
  const trust: RequestOptions = {
    ca: authority.toString(),
    ...({ allowPartialTrustChain: true } as RequestOptions),
    // Checks the organization instead of the host name, since only masters' certificates have it.
    checkServerIdentity: (_host: string, certificate: PeerCertificate) => masterProblem(certificate),
  };
  return {
    localAddress,
    authorities: value.authorities,
    async ask<T>(path: string, body: object, identity?: { readonly cert: string; readonly key: string }) {
      const options = { ...identity, ...trust };
      return (await send<T>(target, 'POST', path, { ...body, token: tokenText.trim() }, options)).value;
    },
  };
}

/** Fetches a master's introduction, which is not authenticated. @throws CliError */
export async function introduce(target: Target, query = ''): Promise<{ value: Introduction; localAddress: string }> {
  const found = await send<Introduction>(target, 'GET', `/trimast/join${query}`, undefined, {
    rejectUnauthorized: false,
  });
  if (typeof found.value.authorities === 'string' && typeof found.value.nowMs === 'number') return found;
  throw new CliError(`${nameOf(target)} responds, but is not a master that accepts joins: check the address and port`);
}

/**
 * Turns a pre-shared token into a join token, by finding the CA that the master's proof is valid for. Only the token's
 * ID is sent.
 * @throws CliError
 */
export async function completeToken(target: Target, token: PresharedToken): Promise<string> {
  const { authorities, tokenProof } = (await introduce(target, `?token=${token.id}`)).value;
  const authority = parseCertificates(authorities)
    .map(authorityHash)
    .find((hash) => authorityProof(token, hash) === tokenProof);
  if (authority !== undefined) return formatJoinToken({ ...token, authority });
  const instead = `"trimast token create --${token.role}"`;
  if (tokenProof === undefined)
    throw new CliError(
      `${nameOf(target)} runs an earlier release, which has no pre-shared tokens: use a token from ${instead}`,
    );
  throw new CliError(
    tokenProof === null
      ? `${nameOf(target)} does not know the token ${token.id}: if "init" has finished there, use a token from ${instead}`
      : `${nameOf(target)} cannot prove that its CA belongs to the token ${token.id}, and nothing secret was sent: the token is mistyped, the CA was replaced, or another server responds there`,
  );
}

function checkClock(theirsMs: number, oursMs: number, master: string): void {
  if (Math.abs(theirsMs - oursMs) <= allowedClockDifferenceMs) return;
  const text = (ms: number) => new Date(ms).toISOString().replace(/\.\d+/, '');
  throw new CliError(
    `the clocks differ: it is ${text(oursMs)} here and ${text(theirsMs)} at ${master}. Certificates might be rejected as not yet valid: set the clock that is wrong (with systemd: "timedatectl set-ntp true")`,
  );
}

function masterProblem(certificate: PeerCertificate): Error | undefined {
  const { O: organizations } = certificate.subject as { readonly O?: string | readonly string[] };
  if ([organizations].flat().includes(mastersOrganization)) return undefined;
  return new Error('its certificate is not a master certificate');
}

const nameOf = ({ host, port }: Target) => `${host.includes(':') ? `[${host}]` : host}:${port}`;

function send<T>(
  target: Target,
  method: string,
  path: string,
  body: object | undefined,
  options: RequestOptions,
): Promise<{ value: T; localAddress: string }> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error) => reject(error instanceof CliError ? error : explainConnection(target, error));
    const text = body && JSON.stringify(body);
    const outgoing = request({
      host: target.host,
      port: target.port,
      method,
      path,
      agent: false,
      headers: { accept: 'application/json', ...(text && { 'content-type': 'application/json' }) },
      timeout: timeoutMs,
      ...options,
    });
    const connecting = setTimeout(() => outgoing.destroy(codedError('ETIMEDOUT')), connectTimeoutMs);
    let localAddress = '';
    outgoing.once('socket', (socket) => {
      socket.once('secureConnect', () => {
        clearTimeout(connecting);
        localAddress = ((socket as TLSSocket).localAddress ?? '').replace(/^::ffff:/, '');
      });
    });
    outgoing.once('timeout', () => outgoing.destroy(codedError('ETIMEDOUT')));
    outgoing.once('close', () => clearTimeout(connecting));
    outgoing.once('error', fail);
    outgoing.once('response', async (response) => {
      try {
        const chunks: Buffer[] = [];
        for await (const chunk of response as AsyncIterable<Buffer>) chunks.push(chunk);
        const answer = parse(Buffer.concat(chunks).toString('utf8'));
        const { statusCode = 500 } = response;
        if (answer === undefined || statusCode === 404)
          throw new CliError(
            `${nameOf(target)} responds, but is not a master that accepts joins: check the address and port`,
          );
        if (statusCode >= 300)
          throw new (statusCode >= 500 || statusCode === 429 ? MasterUnavailable : CliError)(
            String((answer as { message?: string }).message ?? `the master responded with status ${statusCode}`),
          );
        resolve({ value: answer as T, localAddress });
      } catch (error) {
        fail(error as Error);
      }
    });
    outgoing.end(text);
  });
}

function parse(text: string): object | undefined {
  try {
    return JSON.parse(text) as object;
  } catch {
    return undefined;
  }
}

function codedError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

export function explainConnection(target: Target, cause: Error): CliError {
  const { host, port } = target;
  const code = (cause as NodeJS.ErrnoException).code ?? '';
  const reasons: Readonly<Record<string, string>> = {
    ENOTFOUND: `the name ${host} cannot be resolved: use the master's IP address, or add the name to DNS or /etc/hosts`,
    EAI_AGAIN: `the DNS lookup of ${host} failed temporarily: try again, or use the master's IP address`,
    ECONNREFUSED: `nothing is listening on port ${port} of ${host}: check the address, and that the master is running there`,
    ETIMEDOUT: `port ${port} of ${host} did not respond: check that the host is up and that its firewall allows this machine`,
    EHOSTUNREACH: `${host} is unreachable from here: check the address and the network`,
    ENETUNREACH: `there is no route from here to ${host}: check the address and the network`,
    EPROTO: `the TLS handshake with port ${port} of ${host} failed: check that this is the address and port of a master's API`,
  };
  return new MasterUnavailable(reasons[code] ?? `${nameOf(target)}: ${cause.message}`, { cause: undefined });
}

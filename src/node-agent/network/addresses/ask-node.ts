/**
 * The client of another agent's `POST /addresses`: sends this node's newest address claims and receives that node's.
 */
import { request } from 'node:https';
import { bodyOf } from '../../../lib/outgoing/index.ts';
import type { ReloadingCertificates } from '../../../lib/tls/reloading-certificates.ts';
import type { Claim } from '../../../network/addresses/claims.ts';
import type { Neighbour } from '../../../network/neighbours.ts';

export const addressesPath = '/addresses';
/** The size limit of a request or response, enough for several thousand addresses. */
export const maxClaimsBytes = 1024 * 1024;

/** Resolves with undefined if the request fails or times out. */
export type AskNode = (node: Neighbour, claims: readonly Claim[], timeoutMs: number) => Promise<Claim[] | undefined>;

export function createAskNode(certificates: ReloadingCertificates): AskNode {
  return async ({ host, port }, claims, timeoutMs) => {
    try {
      return await ask(certificates, { host, port }, JSON.stringify({ claims }), AbortSignal.timeout(timeoutMs));
    } catch {
      return undefined;
    }
  };
}

/** Uses a new connection each time, because an existing one may have been broken silently. */
function ask(
  certificates: ReloadingCertificates,
  place: { host: string; port: number },
  body: string,
  signal: AbortSignal,
): Promise<Claim[]> {
  return new Promise((resolve, reject) => {
    const options = { ...certificates.current, ...place, path: addressesPath, method: 'POST', agent: false, signal };
    const asked = request(options, (response) => {
      const read = async () => {
        const body = await bodyOf(response, maxClaimsBytes);
        if (response.statusCode !== 200) throw new Error(`answered ${response.statusCode}`);
        return parseClaims(body.toString());
      };
      read().then(resolve, reject);
    });
    asked.on('error', reject);
    asked.end(body);
  });
}

/** Parses the body of a request or response. @throws Error that says what is wrong with it */
export function parseClaims(text: string): Claim[] {
  const { claims } = (JSON.parse(text) ?? {}) as { claims?: unknown };
  if (!Array.isArray(claims)) throw new Error('"claims" must be a list');
  return claims.map((claim: Partial<Claim> | null) => {
    const { address, holder, revision } = claim ?? {};
    if (typeof address !== 'string' || typeof holder !== 'string' || !Number.isSafeInteger(revision))
      throw new Error(
        `invalid claim ${JSON.stringify(claim)}: "address" and "holder" must be strings, and "revision" must be an integer`,
      );
    return { address, holder, revision: revision! };
  });
}

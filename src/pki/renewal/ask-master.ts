/**
 * Sends one request to a master, authenticated with the member's current certificate. Requests are rare, so each uses
 * its own connection, and no client library stays in memory.
 */

import { request } from 'node:https';
import { isCertificateError } from '../../lib/tls/certificate-problem.ts';
import { explainConnection } from '../../lib/tls/explain-connection.ts';
import { checkMasterServer } from '../../lib/tls/master-server.ts';
import type { IdentityPems } from '../../lib/tls/reloading-certificates.ts';

const timeoutMs = 10_000;
const maxAnswerBytes = 1 << 20;

/**
 * `address` is the host:port of a master's API or gRPC listener.
 *
 * @throws Error with the master's message, or with the reason why no valid response arrived
 */
export async function askMaster<T>(address: string, pems: IdentityPems, path: string, question?: object): Promise<T> {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  const where = { host, port: Number(address.slice(colon + 1)), ...pems };
  try {
    return JSON.parse(await send(where, path, question)) as T;
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    const reason =
      isCertificateError(error as Error) || code === 'ECONNRESET' ? await explainConnection(where) : undefined;
    throw reason === undefined ? error : new Error(reason, { cause: error });
  }
}

function send(where: { host: string; port: number } & IdentityPems, path: string, question?: object): Promise<string> {
  return new Promise((resolve, reject) => {
    const method = question ? 'POST' : 'GET';
    const headers = { 'content-type': 'application/json' };
    const options = { ...where, path, method, headers, agent: false, timeout: timeoutMs };
    const call = request({ ...options, checkServerIdentity: checkMasterServer }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => {
        text += piece;
        if (text.length > maxAnswerBytes) call.destroy(new Error("the master's response is too large"));
      });
      response.once('end', () => {
        if (response.statusCode === 200) resolve(text);
        else reject(new Error(messageOf(text) || `the master responded with HTTP ${response.statusCode}`));
      });
      response.once('error', reject);
    });
    call.once('timeout', () => call.destroy(new Error(`the master did not respond within ${timeoutMs} ms`)));
    call.once('error', reject);
    call.end(question && JSON.stringify(question));
  });
}

/** Extracts the message of a Kubernetes Status, or falls back to the start of the text. */
function messageOf(text: string): string {
  try {
    return String((JSON.parse(text) as { message?: unknown }).message ?? '');
  } catch {
    return text.slice(0, 200);
  }
}

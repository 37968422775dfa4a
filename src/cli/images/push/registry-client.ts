/**
 * Pushes to the built-in registry with the credentials for the cluster's API. After a broken connection, an upload
 * resumes at its last offset, on whichever master then serves the API's address. If the receiving node fails, the
 * blob's upload restarts.
 */
import type { IncomingMessage } from 'node:http';
import { type Agent, request } from 'node:https';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import type { ClusterAccess } from '../../../client/kubeconfig.ts';
import { agentFor } from '../../../client/proxy-agent.ts';
import { backoffMs } from '../../../lib/async/backoff.ts';
import { sleep } from '../../../lib/async/sleep.ts';
import { CliError } from '../../cli-error.ts';

/**
 * The maximum number of attempts without progress on a blob or manifest. The pauses between them add up to more than a
 * leader election takes.
 */
const maxTries = 8;
const firstPauseMs = 250;
const maxPauseMs = 8_000;
/**
 * How long a request may be idle. Nodes may have to write and copy many GiB before the end of an upload is
 * acknowledged.
 */
const silenceLimitMs = 600_000;
const connectLimitMs = 10_000;

export interface PushedBlob {
  readonly digest: string;
  readonly size: number;
  /** Reads the blob from byte `offset` on. */
  read(offset: number): AsyncIterable<Uint8Array>;
}

/** A transient error, after which a retry may succeed. */
class TransientError extends Error {}
/**
 * The registry no longer knows the upload, as after its node has failed, or expects another offset. The upload must
 * restart.
 */
class LostUploadError extends TransientError {}

export class RegistryClient {
  readonly #access: ClusterAccess;
  readonly #agent: Agent;

  constructor(access: ClusterAccess) {
    this.#access = access;
    const { ca, cert, key, serverName, insecureSkipVerify } = access;
    const trust = { ca, cert, key, rejectUnauthorized: insecureSkipVerify !== true };
    this.#agent = agentFor(access, { keepAlive: true, ...trust, ...(serverName && { servername: serverName }) });
  }

  close(): void {
    this.#agent.destroy();
  }

  /** Returns false if the registry already had the blob. `onSent` receives the bytes sent so far. @throws CliError */
  async pushBlob(repository: string, blob: PushedBlob, onSent: (bytes: number) => void): Promise<boolean> {
    const { digest } = blob;
    let upload: string | undefined;
    let isThere = false;
    let furthest = 0;
    await this.#retry(`blob ${digest}`, async (progressed) => {
      isThere = (await this.#request('HEAD', `/v2/${repository}/blobs/${digest}`, [200, 404])).statusCode === 200;
      if (isThere) return;
      try {
        let offset = 0;
        if (upload === undefined)
          upload = locationIn(await this.#request('POST', `/v2/${repository}/blobs/uploads/`, [202]));
        else offset = nextByte(await this.#request('GET', upload, [204]));
        if (offset > furthest) progressed();
        furthest = Math.max(furthest, offset);
        onSent(offset);
        if (offset < blob.size || blob.size === 0) await this.#send(upload, blob, offset, onSent);
        await this.#request('PUT', `${upload}?digest=${digest}`, [201]);
      } catch (error) {
        if (error instanceof LostUploadError) upload = undefined;
        throw error;
      }
    });
    return !isThere;
  }

  /** `reference` is a tag or the manifest's digest. @throws CliError */
  async putManifest(repository: string, reference: string, mediaType: string, content: Uint8Array): Promise<void> {
    const headers = { 'content-type': mediaType };
    const path = `/v2/${repository}/manifests/${reference}`;
    await this.#retry(`manifest ${reference}`, async () => {
      await this.#request('PUT', path, [201], { headers, body: [content] });
    });
  }

  async #send(upload: string, blob: PushedBlob, offset: number, onSent: (bytes: number) => void): Promise<void> {
    async function* body() {
      let sent = offset;
      for await (const piece of blob.read(offset)) {
        yield piece;
        sent += piece.length;
        onSent(sent);
      }
    }
    const headers = {
      'content-type': 'application/octet-stream',
      'content-length': String(blob.size - offset),
      ...(blob.size > offset && { 'content-range': `${offset}-${blob.size - 1}` }),
    };
    await this.#request('PATCH', upload, [202], { headers, body: body() });
  }

  /** Retries `work` on transient errors. `work` calls `progressed` to reset the attempt count. */
  async #retry(what: string, work: (progressed: () => void) => Promise<void>): Promise<void> {
    let tries = 0;
    for (;;) {
      try {
        return await work(() => {
          tries = 0;
        });
      } catch (cause) {
        if (!(cause instanceof TransientError)) throw cause;
        if (++tries === maxTries) throw new CliError(`${what} could not be pushed: ${cause.message}`, { cause });
        await sleep(backoffMs(tries, firstPauseMs, maxPauseMs));
      }
    }
  }

  /**
   * Sends a request and returns the response, with its body consumed. @throws TransientError, or CliError with the
   * registry's message
   */
  async #request(
    method: string,
    path: string,
    expected: readonly number[],
    {
      headers = {},
      body,
    }: { headers?: Record<string, string>; body?: Iterable<Uint8Array> | AsyncIterable<Uint8Array> } = {},
  ): Promise<IncomingMessage> {
    const { server, token } = this.#access;
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const asked = request(`${server}${path}`, {
      agent: this.#agent,
      method,
      headers: { ...(token && { authorization: `Bearer ${token}` }), ...headers },
      timeout: silenceLimitMs,
    });
    asked.on('socket', (socket) => {
      if (!socket.connecting) return;
      const timer = setTimeout(() => asked.destroy(new Error('no connection')), connectLimitMs);
      for (const event of ['secureConnect', 'close']) socket.once(event, () => clearTimeout(timer));
    });
    asked.on('timeout', () => asked.destroy(new Error(`the connection was idle for ${silenceLimitMs / 1_000} s`)));
    asked.on('response', resolve);
    asked.on('error', reject);
    // Defers the rejection, because an early response explains more than the broken connection does.
    if (body) pipeline(Readable.from(body), asked).catch((error: Error) => setImmediate(reject, error));
    else asked.end();
    const answer = await promise.catch((cause: Error) => {
      throw new TransientError(`the request to ${server} failed: ${cause.message}`, { cause });
    });
    const text = await buffer(answer).catch((cause: Error) => {
      throw new TransientError(`the response was cut off: ${cause.message}`, { cause });
    });
    const { statusCode = 0 } = answer;
    if (expected.includes(statusCode)) return answer;
    const message =
      messageIn(text.toString()) ?? `the registry responded to ${method} ${path} with status ${statusCode}`;
    if (path.includes('/blobs/uploads/') && (statusCode === 404 || statusCode === 416))
      throw new LostUploadError(message);
    if (statusCode === 429 || (statusCode >= 500 && statusCode !== 507)) throw new TransientError(message);
    throw new CliError(message);
  }
}

function locationIn({ headers }: IncomingMessage): string {
  return headers.location ?? '';
}

/** Returns the next offset from `Range: 0-LAST`. For `0-0`, which means either zero bytes or one byte, it returns 0. */
function nextByte({ headers }: IncomingMessage): number {
  const last = Number(/-(\d+)$/.exec(headers.range ?? '')?.[1] ?? 0);
  return last === 0 ? 0 : last + 1;
}

function messageIn(text: string): string | undefined {
  try {
    return (JSON.parse(text) as { errors: { message: string }[] }).errors[0]?.message;
  } catch {
    return undefined;
  }
}

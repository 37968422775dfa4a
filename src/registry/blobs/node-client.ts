/**
 * The HTTPS client for the blob API of node agents. It authenticates with a master or node certificate, and checks that
 * the agent's certificate names the expected node.
 */
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { checkServerIdentity } from 'node:tls';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { Digest } from '../digest.ts';
import { RegistryError, type RegistryErrorCode } from '../registry-error.ts';
import type { Space, StoredBlob } from './blob-folder.ts';
import type { StoredManifest } from './epoch-files.ts';
import { epochHeader, nodeRegistryPath } from './node-server.ts';
import { KeepsNoImagesError, type NodeAddress, type NodeRecords, type NodeStore } from './node-store.ts';

const connectLimitMs = 3_000;
/**
 * The timeout for a node that does not respond or stops sending data. `workLimitMs` is for calls in which the node may
 * have to read and sync many GiB.
 */
const silenceLimitMs = 30_000;
const workLimitMs = 600_000;

interface Call {
  readonly body?: AsyncIterable<Buffer> | undefined;
  readonly signal?: AbortSignal | undefined;
  /** How long to wait for the response headers once the request is sent; default {@link silenceLimitMs}. */
  readonly answerLimitMs?: number;
}

export class NodeClient implements NodeStore, NodeRecords {
  readonly #certificates: Pick<ReloadingCertificates, 'current'>;
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: 8 });
  readonly #epoch: string;

  /** `epoch` identifies the cluster's state, and changes when that state is restored. Only masters have one. */
  constructor(certificates: Pick<ReloadingCertificates, 'current'>, epoch = '') {
    this.#certificates = certificates;
    this.#epoch = epoch;
  }

  close(): void {
    this.#agent.destroy();
  }

  space(node: NodeAddress): Promise<Space> {
    return this.#json(node, 'GET', 'space');
  }

  list(node: NodeAddress): Promise<readonly StoredBlob[]> {
    return this.#json(node, 'GET', 'blobs');
  }

  async begin(node: NodeAddress, upload: string): Promise<void> {
    await this.#json(node, 'POST', `uploads/${upload}`);
  }

  async offset(node: NodeAddress, upload: string): Promise<number> {
    return (await this.#json<{ offset: number }>(node, 'GET', `uploads/${upload}`)).offset;
  }

  async append(
    node: NodeAddress,
    upload: string,
    offset: number | undefined,
    body: AsyncIterable<Buffer>,
    signal?: AbortSignal,
  ): Promise<number> {
    const query = offset === undefined ? '' : `?offset=${offset}`;
    const call = { body, signal, answerLimitMs: workLimitMs };
    return (await this.#json<{ offset: number }>(node, 'PATCH', `uploads/${upload}${query}`, call)).offset;
  }

  async cancel(node: NodeAddress, upload: string): Promise<void> {
    await this.#json(node, 'DELETE', `uploads/${upload}`);
  }

  commit(node: NodeAddress, upload: string, digest: Digest): Promise<StoredBlob> {
    return this.#json(node, 'POST', `uploads/${upload}/commit?digest=${digest}`, { answerLimitMs: workLimitMs });
  }

  pin(node: NodeAddress, digest: Digest): Promise<StoredBlob> {
    return this.#json(node, 'POST', `blobs/${digest}/pin`);
  }

  copy(node: NodeAddress, digest: Digest, { name, host, port }: NodeAddress): Promise<StoredBlob> {
    const query = new URLSearchParams({ name, host, port: String(port) });
    return this.#json(node, 'POST', `blobs/${digest}/copy?${query}`, { answerLimitMs: workLimitMs });
  }

  async read(
    node: NodeAddress,
    digest: Digest,
    start: number,
    end: number,
    signal?: AbortSignal,
  ): Promise<AsyncIterable<Buffer>> {
    const response = await this.#ask(node, 'GET', `blobs/${digest}?start=${start}&end=${end}`, { signal });
    response.setTimeout(silenceLimitMs, () => response.destroy(new Error("the node stopped sending the blob's data")));
    return response;
  }

  async remove(node: NodeAddress, digest: Digest): Promise<boolean> {
    return (await this.#json<{ removed: boolean }>(node, 'DELETE', `blobs/${digest}`)).removed;
  }

  async verify(node: NodeAddress, digest: Digest): Promise<void> {
    await this.#json(node, 'POST', `blobs/${digest}/verify`, { answerLimitMs: workLimitMs });
  }

  async markKnown(node: NodeAddress, digests: readonly Digest[]): Promise<void> {
    await this.#json(node, 'POST', 'known', withBody(JSON.stringify(digests)));
  }

  listManifests(node: NodeAddress): Promise<readonly StoredManifest[]> {
    return this.#json(node, 'GET', 'manifests');
  }

  putManifest(node: NodeAddress, name: string, content: string): Promise<StoredManifest> {
    return this.#json(node, 'PUT', `manifests/${name}`, withBody(content));
  }

  readManifest(node: NodeAddress, id: string): Promise<string> {
    return this.#json(node, 'GET', `manifests/${encodeURIComponent(id)}`);
  }

  async removeManifest(node: NodeAddress, id: string): Promise<void> {
    await this.#json(node, 'DELETE', `manifests/${encodeURIComponent(id)}`);
  }

  async #json<T>(node: NodeAddress, method: string, path: string, call: Call = {}): Promise<T> {
    const response = await this.#ask(node, method, path, call);
    return JSON.parse((await buffer(response)).toString()) as T;
  }

  /**
   * Returns the response if its status is 200.
   *
   * @throws RegistryError
   */
  #ask(
    node: NodeAddress,
    method: string,
    path: string,
    { body, signal, answerLimitMs }: Call,
  ): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const asked = request({
        ...this.#certificates.current,
        agent: this.#agent,
        ...{ host: node.host, port: node.port, method, path: nodeRegistryPath + path },
        headers: this.#epoch === '' ? {} : { [epochHeader]: encodeURIComponent(this.#epoch) },
        ...(signal && { signal }),
        checkServerIdentity: (host, certificate) =>
          certificate.subject.CN === `system:node:${node.name}`
            ? checkServerIdentity(host, certificate)
            : new Error(`it is "${certificate.subject.CN}"`),
      });
      const fail = (cause: Error) => {
        const message = `the request to node "${node.name}" failed: ${cause.message}`;
        // The request body's source may itself fail with a RegistryError, which is passed on.
        reject(cause instanceof RegistryError ? cause : new RegistryError('UNAVAILABLE', message, { cause }));
      };
      let timer: NodeJS.Timeout | undefined;
      const within = (limitMs: number, what: string) => {
        clearTimeout(timer);
        timer = setTimeout(() => asked.destroy(new Error(`${what} within ${limitMs} ms`)), limitMs);
      };
      within(connectLimitMs, 'no connection');
      const connected = () => {
        if (body) clearTimeout(timer);
        else within(answerLimitMs ?? silenceLimitMs, 'no answer');
      };
      asked.once('socket', (socket) => {
        if (socket.connecting) socket.once('secureConnect', connected);
        else connected();
      });
      asked.once('close', () => clearTimeout(timer));
      asked.on('error', fail);
      asked.once('response', (response) => {
        clearTimeout(timer);
        if (response.statusCode === 200) resolve(response);
        else errorIn(response, node).then(reject, fail);
      });
      if (!body) asked.end();
      else
        pipeline(body, asked).then(
          () => within(answerLimitMs ?? silenceLimitMs, 'no answer'),
          // Defer the failure, because an early response from the node gives a better reason.
          (error: Error) => setImmediate(fail, error),
        );
    });
  }
}

/**
 * Builds a call with a small body. It adds a deadline, because the response timeout starts only after the body has been
 * sent.
 */
function withBody(text: string): Call {
  return { body: Readable.from([Buffer.from(text)]), signal: AbortSignal.timeout(2 * silenceLimitMs) };
}

/**
 * Converts a node's error response into a RegistryError, with the node's own code and message if the body contains
 * them.
 */
async function errorIn(response: IncomingMessage, { name }: NodeAddress): Promise<RegistryError> {
  const { statusCode: status = 500, headers } = response;
  const text = (await buffer(response)).toString();
  const offset = headers['upload-offset'];
  try {
    const [{ code, message }] = JSON.parse(text).errors as [{ code: RegistryErrorCode; message: string }];
    return new RegistryError(code, message, {
      status,
      ...(offset !== undefined && { headers: { 'upload-offset': String(offset) } }),
    });
  } catch {
    // The body is not a registry error. A 404 usually comes from a stock kubelet, or from an agent that stores no
    // blobs. After any other status, the contents of the node's disk are unknown.
    if (status === 404) return new KeepsNoImagesError('UNAVAILABLE', `node "${name}" keeps no images: it answered 404`);
    return new RegistryError(
      'UNAVAILABLE',
      `node "${name}" did not serve the request for image data: it answered ${status}`,
    );
  }
}

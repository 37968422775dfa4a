/**
 * A read-only mirror that this node's containerd queries before any registry:
 *
 *   GET /v2/NAME/(manifests|blobs)/DIGEST?ns=REGISTRY
 *
 * It listens on loopback and requires the secret in containerd's `hosts.toml`, so other programs and host-network pods
 * get nothing.
 *
 * The mirror normally does not resolve names, not even those with a digest. containerd resolves them at the registry,
 * which also checks the credentials. The exception is a name for which the agent supplies a digest during a pull
 * (`StandIns`), for example because the registry is unavailable.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createServer } from '../../lib/http/node-http.ts';
import type { Logger } from '../../lib/logger.ts';
import { answerBlob } from './answer-blob.ts';
import { type Blob, digestPattern } from './blob.ts';
import type { CachedImage } from './cache-client.ts';
import type { SharedBlobs } from './shared-blobs.ts';
import type { StandIns } from './stand-ins.ts';

const address = '127.0.0.1';
const requestPath = /^\/v2\/(.+)\/(manifests|blobs)\/([^/]+)$/;
const maxManifestBytes = 8 * 1024 * 1024;

export interface Mirror {
  readonly url: string;
  /** The required value of the `Authorization` header. */
  readonly authorization: string;
  close(): void;
}

/**
 * Resolves once the mirror listens. `onAsked` is called with each digest and its image before the blob is looked up.
 */
export async function startMirror(
  blobs: Pick<SharedBlobs, 'fetch' | 'get'>,
  names: Pick<StandIns, 'digestOf'>,
  logger: Logger,
  onAsked: (digest: string, image: CachedImage, what: 'manifests' | 'blobs') => void = () => undefined,
): Promise<Mirror> {
  const authorization = `Bearer ${randomBytes(32).toString('hex')}`;
  const answer = async (request: IncomingMessage, response: ServerResponse) => {
    if (!isEqual(request.headers.authorization ?? '', authorization)) {
      response.writeHead(403).end();
      return;
    }
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://mirror');
    const [, repository, kind, reference = ''] = requestPath.exec(pathname) ?? [];
    const isDigest = digestPattern.test(reference);
    const image = { registry: searchParams.get('ns') ?? '', path: repository ?? '' };
    if (request.method === 'GET' && isDigest) {
      onAsked(reference, image, kind as 'manifests' | 'blobs');
      const [, from = 0] = /^bytes=(\d{1,15})-/.exec(request.headers.range ?? '') ?? [];
      const blob = await blobs.fetch(reference, Number(from));
      if (blob) return answerBlob(request, response, reference, blob);
    } else if (kind === 'manifests') {
      const name = `${image.registry}/${repository}${isDigest ? '@' : ':'}${reference}`;
      const digest = names.digestOf(name);
      if (digest !== undefined) onAsked(digest, image, kind);
      const manifest = digest === undefined ? undefined : await blobs.get(digest);
      if (digest !== undefined && manifest) return answerManifest(request, response, digest, manifest);
    }
    response.writeHead(404).end();
  };
  const server = createServer((request, response) => {
    answer(request, response).catch((error: unknown) => {
      logger.info(
        { reason: (error as Error).message, path: request.url },
        'cannot serve an image request from containerd',
      );
      if (response.headersSent) response.destroy();
      else response.writeHead(404).end();
    });
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(0, address, resolve);
  });
  return {
    url: `http://${address}:${(server.address() as AddressInfo).port}`,
    authorization,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** @throws Error if the blob is not a valid manifest */
async function answerManifest(
  request: IncomingMessage,
  response: ServerResponse,
  digest: string,
  blob: Blob,
): Promise<void> {
  try {
    if (blob.sizeBytes > maxManifestBytes) throw new Error(`the manifest is too large: ${blob.sizeBytes} bytes`);
    const pieces: Buffer[] = [];
    for await (const piece of blob.read(0, blob.sizeBytes)) pieces.push(piece);
    const text = Buffer.concat(pieces);
    if (`sha256:${createHash('sha256').update(text).digest('hex')}` !== digest)
      throw new Error('the manifest does not match its digest');
    const { mediaType, manifests } = JSON.parse(text.toString()) as { mediaType?: string; manifests?: unknown };
    const type = manifests === undefined ? 'manifest' : 'index';
    response.writeHead(200, {
      'content-type': mediaType ?? `application/vnd.oci.image.${type}.v1+json`,
      'content-length': text.length,
      'docker-content-digest': digest,
    });
    response.end(request.method === 'HEAD' ? undefined : text);
  } finally {
    blob.close();
  }
}

function isEqual(given: string, expected: string): boolean {
  return given.length === expected.length && timingSafeEqual(Buffer.from(given), Buffer.from(expected));
}

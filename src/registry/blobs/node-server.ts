/**
 * The agent's blob API below `/registry/`, backed by its {@link BlobFolder}. Masters call it, and so do other nodes to
 * copy a blob:
 *
 *   GET    space                          {usedBytes, freeBytes}
 *   GET    blobs                          [{digest, sizeBytes, isKnown}]
 *   GET    blobs/DIGEST?start=N&end=N     the bytes
 *   POST   blobs/DIGEST/pin               {digest, sizeBytes}: protects it for a minute
 *   POST   blobs/DIGEST/copy?name=N&host=H&port=P   {digest, sizeBytes}: fetches it from that node
 *   POST   blobs/DIGEST/verify            reads and checks the whole blob
 *   DELETE blobs/DIGEST                   {removed}
 *   POST   uploads/ID                     starts an upload
 *   GET    uploads/ID                     {offset} of the next byte
 *   PATCH  uploads/ID?offset=N            {offset}
 *   POST   uploads/ID/commit?digest=D     {digest, sizeBytes}
 *   DELETE uploads/ID
 *   POST   known                          marks the digests in the body as known (`epoch-files.ts`)
 *   GET    manifests                      [{id, name, isCurrent}]
 *   PUT    manifests/NAME                 {id, name, isCurrent}
 *   GET    manifests/ID                   its content, as a JSON string
 *   DELETE manifests/ID
 *
 * Masters send their epoch in the header {@link epochHeader}. Errors have the form of the OCI distribution
 * specification.
 */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { Logger } from '../../lib/logger.ts';
import { readManifestContent } from '../catalog/manifest-content.ts';
import { type Digest, isDigest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';
import type { BlobFolder, StoredBlob } from './blob-folder.ts';
import type { NodeAddress, NodeStore } from './node-store.ts';

export const nodeRegistryPath = '/registry/';
export const epochHeader = 'trimast-epoch';

export interface NodeServerOptions {
  readonly folder: BlobFolder;
  readonly peers: Pick<NodeStore, 'read' | 'pin'>;
  readonly logger: Logger;
}

export class NodeServer {
  readonly #options: NodeServerOptions;

  constructor(options: NodeServerOptions) {
    this.#options = options;
  }

  /** Handles a request. Never rejects: errors become responses. */
  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      await this.#answer(request, response);
    } catch (error) {
      request.resume();
      const told = error instanceof RegistryError ? error : this.#unexpected(error, response.headersSent);
      if (response.headersSent) response.destroy();
      else response.writeHead(told.status, { ...told.headers, 'content-type': 'application/json' }).end(told.toBody());
    }
  }

  #unexpected(error: unknown, began: boolean): RegistryError {
    const { message, code } = error as NodeJS.ErrnoException;
    // Clients often disconnect early once they have the data that they need.
    if (code !== 'ERR_STREAM_PREMATURE_CLOSE' && code !== 'ECONNRESET')
      this.#options.logger.warn({ reason: message, began }, 'a request for image blobs failed');
    return new RegistryError('UNKNOWN', message);
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { folder } = this.#options;
    const { pathname, searchParams: query } = new URL(request.url ?? '/', 'http://node');
    const [what = '', name = '', action = ''] = pathname
      .slice(nodeRegistryPath.length)
      .split('/')
      .map(decodeURIComponent);
    const epoch = request.headers[epochHeader] as string | undefined;
    const json = (value: unknown) =>
      void response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(value));
    switch (`${request.method} ${what}${name === '' ? '' : '/NAME'}${action === '' ? '' : `/${action}`}`) {
      case 'GET space':
        return json(await folder.space());
      case 'GET blobs':
        return json(await folder.list(epoch));
      case 'GET blobs/NAME':
        return this.#send(digestIn(name), query, response);
      case 'POST blobs/NAME/pin':
        return json(await this.#pin(digestIn(name)));
      case 'POST blobs/NAME/copy':
        return json(await this.#copy(digestIn(name), addressIn(query), epoch));
      case 'POST blobs/NAME/verify':
        await folder.verify(digestIn(name));
        return json({});
      case 'DELETE blobs/NAME':
        return json({ removed: await folder.remove(digestIn(name)) });
      case 'POST uploads/NAME':
        await folder.begin(name);
        return json({ offset: 0 });
      case 'GET uploads/NAME':
        return json({ offset: await folder.offset(name) });
      case 'PATCH uploads/NAME': {
        const offset = query.get('offset');
        return json({ offset: await folder.append(name, offset === null ? undefined : Number(offset), request) });
      }
      case 'POST uploads/NAME/commit':
        return json(await folder.commit(name, digestIn(query.get('digest') ?? ''), epoch));
      case 'DELETE uploads/NAME':
        await folder.cancel(name);
        return json({});
      case 'POST known': {
        const digests = JSON.parse((await readManifestContent(request)).toString()) as string[];
        await folder.epochs.markKnown(required(epoch), digests.map(digestIn));
        return json({});
      }
      case 'GET manifests':
        return json(await folder.epochs.listManifests(required(epoch)));
      case 'PUT manifests/NAME':
        return json(await folder.epochs.putManifest(required(epoch), name, await readManifestContent(request)));
      case 'GET manifests/NAME':
        return json((await folder.epochs.readManifest(name)).toString());
      case 'DELETE manifests/NAME':
        await folder.epochs.removeManifest(name);
        return json({});
    }
    throw new RegistryError('UNSUPPORTED', `${request.method} is not supported for ${pathname}`);
  }

  async #send(digest: Digest, query: URLSearchParams, response: ServerResponse): Promise<void> {
    const found = await this.#options.folder.find(digest);
    if (!found) throw unknown(digest);
    const start = Number(query.get('start') ?? 0);
    const end = Math.min(Number(query.get('end') ?? found.sizeBytes), found.sizeBytes);
    const content = this.#options.folder.read(digest, start, end);
    // Read the first block before sending headers, so that damage there is reported as a missing blob.
    const first = await content.next();
    response.writeHead(200, { 'content-type': 'application/octet-stream', 'content-length': Math.max(0, end - start) });
    await pipeline(async function* () {
      if (!first.done) yield first.value;
      yield* content;
    }, response);
  }

  async #pin(digest: Digest): Promise<StoredBlob> {
    const found = await this.#options.folder.pin(digest);
    if (!found) throw unknown(digest);
    return found;
  }

  async #copy(digest: Digest, from: NodeAddress, epoch: string | undefined): Promise<StoredBlob> {
    const { folder, peers } = this.#options;
    const there = await folder.pin(digest);
    if (there) return there;
    const id = randomUUID();
    await folder.begin(id);
    try {
      const { sizeBytes } = await peers.pin(from, digest);
      await folder.append(id, 0, await peers.read(from, digest, 0, sizeBytes));
      return await folder.commit(id, digest, epoch);
    } catch (error) {
      await folder.cancel(id).catch(() => undefined);
      throw error;
    }
  }
}

function digestIn(text: string): Digest {
  if (isDigest(text)) return text;
  throw new RegistryError('DIGEST_INVALID', `"${text}" is not a valid digest`);
}

function required(epoch: string | undefined): string {
  if (epoch === undefined) throw new RegistryError('UNSUPPORTED', `this request needs the header ${epochHeader}`);
  return epoch;
}

function addressIn(query: URLSearchParams): NodeAddress {
  return { name: query.get('name') ?? '', host: query.get('host') ?? '', port: Number(query.get('port')) };
}

function unknown(digest: Digest): RegistryError {
  return new RegistryError('BLOB_UNKNOWN', `this node does not have ${digest}`);
}

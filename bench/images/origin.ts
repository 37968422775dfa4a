/** A registry that serves synthetic images and records the requests that it receives. */

import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { createReadStream, mkdirSync, rmSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';

const imageType = 'application/vnd.oci.image';
/**
 * Each block of this size repeats 8 random bytes, so a compressing RAM disk can hold the copies of many nodes. The
 * transfer itself is not compressed.
 */
const stretchBytes = 1024 * 1024;

export class Origin {
  readonly #folder: string;
  readonly #files = new Map<string, { readonly path: string; readonly type: string }>();
  /** Maps `NAME:TAG` to a digest. */
  readonly #tags = new Map<string, string>();
  readonly #server = createServer((request, response) => {
    const [, name, , reference = ''] = /^\/v2\/(.+)\/(manifests|blobs)\/(.+)$/.exec(request.url ?? '') ?? [];
    this.asked.push(`${request.method} ${request.url}`);
    const digest = this.#tags.get(`${name}:${reference}`) ?? reference;
    const file = this.#files.get(digest);
    if (!file) {
      response.writeHead(request.url === '/v2/' ? 200 : 404).end();
      return;
    }
    const headers = { 'content-type': file.type, 'docker-content-digest': digest };
    response.writeHead(200, { ...headers, 'content-length': statSync(file.path).size });
    if (request.method === 'HEAD') response.end();
    else pipeline(createReadStream(file.path), response).catch(() => response.destroy());
  });
  asked: string[] = [];

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder, { recursive: true });
  }

  listen(host: string, port: number): Promise<void> {
    return new Promise((resolve, reject) => this.#server.once('error', reject).listen(port, host, resolve));
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** Adds an image whose uncompressed layers total `mib` MiB and are shared with no other image. */
  async addImage(name: string, tag: string, mib: number, layerCount: number): Promise<void> {
    const layers = [];
    for (let index = 0; index < layerCount; index++)
      layers.push(await this.#addLayer(`${name.replaceAll('/', '-')}-${index}`, Math.ceil(mib / layerCount)));
    const config = await this.#add(
      Buffer.from(
        JSON.stringify({
          ...{ architecture: process.arch === 'x64' ? 'amd64' : process.arch, os: 'linux', config: {} },
          rootfs: { type: 'layers', diff_ids: layers.map(({ digest }) => digest) },
        }),
      ),
      `${imageType}.config.v1+json`,
    );
    const mediaType = `${imageType}.manifest.v1+json`;
    const manifest = { schemaVersion: 2, mediaType, config, layers };
    const { digest } = await this.#add(Buffer.from(JSON.stringify(manifest)), mediaType);
    this.#tags.set(`${name}:${tag}`, digest);
  }

  async #addLayer(name: string, mib: number) {
    const data = join(this.#folder, name);
    const file = await open(data, 'w');
    for (let written = 0; written < mib * 1024 * 1024; written += stretchBytes)
      await file.write(Buffer.alloc(stretchBytes, randomBytes(8)));
    await file.close();
    const path = `${data}.tar`;
    execFileSync('tar', ['--create', '--file', path, '--directory', this.#folder, name]);
    rmSync(data);
    const hash = createHash('sha256');
    for await (const piece of createReadStream(path, { highWaterMark: stretchBytes })) hash.update(piece);
    return this.#serve(path, `sha256:${hash.digest('hex')}`, `${imageType}.layer.v1.tar`);
  }

  async #add(content: Buffer, type: string) {
    const digest = `sha256:${createHash('sha256').update(content).digest('hex')}`;
    const path = join(this.#folder, digest.slice('sha256:'.length));
    const file = await open(path, 'w');
    await file.writeFile(content);
    await file.close();
    return this.#serve(path, digest, type);
  }

  #serve(path: string, digest: string, type: string) {
    this.#files.set(digest, { path, type });
    return { mediaType: type, digest, size: statSync(path).size };
  }
}

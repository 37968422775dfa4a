/** A read-only registry in the test process, which can hold back a layer so that a pull stays in progress. */
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { gzipSync } from 'node:zlib';

const types = 'application/vnd.oci.image';

const digestOf = (data: Buffer): string => `sha256:${createHash('sha256').update(data).digest('hex')}`;

export class Registry {
  /** Requests for the blob with this digest get no response. */
  heldBack: string | undefined;
  /** Manifests and blobs, by tag or digest. */
  readonly #content = new Map<string, { readonly mediaType: string; readonly data: Buffer }>();

  readonly server = createServer((request, response) => {
    const key = request.url!.split('?')[0]!.split('/').at(-1)!;
    if (key === this.heldBack) return;
    const { mediaType, data } = this.#content.get(key) ?? {};
    if (!data) return void response.writeHead(404).end();
    const headers = { 'content-type': mediaType, 'content-length': data.length };
    response.writeHead(200, { ...headers, 'docker-content-digest': digestOf(data) }).end(data);
  });

  /** Serves an image under this tag in every repository. Returns the digests of its config and its layers. */
  add(tag: string, tars: readonly Buffer[], level = 1): { config: string; layers: string[] } {
    const layers = tars.map((tar) => this.#store(`${types}.layer.v1.tar+gzip`, gzipSync(tar, { level })));
    const image = {
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: { Env: ['PATH=/bin'] },
      rootfs: { type: 'layers', diff_ids: tars.map(digestOf) },
    };
    const config = this.#store(`${types}.config.v1+json`, Buffer.from(JSON.stringify(image)));
    const mediaType = `${types}.manifest.v1+json`;
    const data = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, config, layers }));
    this.#content.set(tag, this.#content.get(this.#store(mediaType, data).digest)!);
    return { config: config.digest, layers: layers.map(({ digest }) => digest) };
  }

  #store(mediaType: string, data: Buffer) {
    const digest = digestOf(data);
    this.#content.set(digest, { mediaType, data });
    return { mediaType, digest, size: data.length };
  }
}

/** Test helpers that push to the registry of `registry.ts` and inspect its nodes' disks. */
import { createHash } from 'node:crypto';
import { readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { Outcome } from '../../api/image-registry/reports.ts';
import type { CallOptions } from '../../apiserver/testing/http-harness.ts';
import type { startTestRegistry } from './registry.ts';

export type TestRegistry = Awaited<ReturnType<typeof startTestRegistry>>;

export const digestOf = (text: string) => `sha256:${createHash('sha256').update(text).digest('hex')}`;

export function imageTools(get: () => TestRegistry) {
  async function must(method: string, path: string, options: CallOptions = {}) {
    const answer = await get().call(method, path, options);
    if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
    return answer;
  }

  async function pushBlob(repository: string, content: string, options: CallOptions = {}) {
    await must('POST', `/v2/${repository}/blobs/uploads/?digest=${digestOf(content)}`, { ...options, body: content });
    return { mediaType: 'x/y', digest: digestOf(content), size: content.length };
  }

  /** Pushes a manifest, by digest if there is no tag. Returns the digest. */
  async function pushManifest(repository: string, tag: string | undefined, fields: object, options: CallOptions = {}) {
    const body = JSON.stringify({ schemaVersion: 2, ...fields });
    await must('PUT', `/v2/${repository}/manifests/${tag ?? digestOf(body)}`, { ...options, body });
    return digestOf(body);
  }

  /** Pushes an image. The first of `contents` is its config, and the rest are layers. */
  async function pushImage(repository: string, tag: string | undefined, ...contents: string[]) {
    const [config, ...layers] = await Promise.all(contents.map((content) => pushBlob(repository, content)));
    return pushManifest(repository, tag, { config, layers });
  }

  const allFiles = () =>
    get().nodes.flatMap(({ folder }) =>
      readdirSync(join(folder, 'blobs'), { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile() && !entry.name.includes('.'))
        .map(({ parentPath, name }) => join(parentPath, name)),
    );

  return {
    must,
    pushBlob,
    pushManifest,
    pushImage,
    filesOf: (content: string) => allFiles().filter((file) => file.endsWith(digestOf(content).slice('sha256:'.length))),
    /** Backdates all blob files, as if no blob had been pinned for an hour. */
    age() {
      const past = new Date(Date.now() - 3_600_000);
      for (const file of allFiles()) utimesSync(file, past, past);
    },
    async maintain(route: string): Promise<Outcome[]> {
      const { text } = await must('POST', `/v2/_trimast/${route}`);
      return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
    },
  };
}

/** Tests the names under which images are imported, and the order of the steps, against a fake containerd. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Content, WriteAction, type WriteContentRequest } from '../../gen/containerd/services/content/v1/content_pb.ts';
import { Diff } from '../../gen/containerd/services/diff/v1/diff_pb.ts';
import { Images } from '../../gen/containerd/services/images/v1/images_pb.ts';
import { Leases } from '../../gen/containerd/services/leases/v1/leases_pb.ts';
import { Snapshots } from '../../gen/containerd/services/snapshots/v1/snapshots_pb.ts';
import { ImageService, RuntimeService } from '../../gen/runtime/v1/api_pb.ts';
import { methodDefinition } from '../../lib/grpc/service.ts';
import { buildImage } from './build-image.ts';
import { importImage } from './import-image.ts';

let folder: string;
let socket: string;
let server: grpc.Server;
/** The exact names that were written to the image store. */
let stored: string[];
/** Whether containerd has lost the files of the blobs that it has on record. */
let hasLostFiles: boolean;
/** The blobs whose records were deleted, and those that were then written again. */
let deleted: string[];
let written: string[];

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'import-test-'));
  socket = join(folder, 'containerd.sock');
  [stored, deleted, written, hasLostFiles] = [[], [], [], false];
  server = new grpc.Server();
  const done: grpc.handleUnaryCall<object, object> = (_call, callback) => callback(null, {});
  server.addService(
    {
      lease: methodDefinition(Leases.method.create),
      release: methodDefinition(Leases.method.delete),
      write: methodDefinition(Content.method.write),
      read: methodDefinition(Content.method.read),
      forget: methodDefinition(Content.method.delete),
      label: methodDefinition(Content.method.update),
      store: methodDefinition(Images.method.create),
      look: methodDefinition(ImageService.method.imageStatus),
    },
    {
      lease: done,
      release: done,
      label: done,
      // Reports that a blob already exists, unless its record was deleted.
      write: (call: grpc.ServerDuplexStream<WriteContentRequest, object>) =>
        call
          .on('data', ({ action, expected, offset, data }: WriteContentRequest) => {
            if (!deleted.includes(expected)) return call.emit('error', { code: grpc.status.ALREADY_EXISTS });
            if (action === WriteAction.COMMIT) written.push(expected);
            return call.write({ offset: offset + BigInt(data.length) });
          })
          .on('end', () => call.end()),
      read: (call: grpc.ServerWritableStream<object, object>) =>
        hasLostFiles ? call.emit('error', { code: grpc.status.NOT_FOUND }) : call.end(),
      forget: (call: grpc.ServerUnaryCall<{ digest: string }, object>, callback: grpc.sendUnaryData<object>) => {
        deleted.push(call.request.digest);
        callback(null, {});
      },
      store: (
        call: grpc.ServerUnaryCall<{ image: { name: string } }, object>,
        callback: grpc.sendUnaryData<object>,
      ) => {
        stored.push(call.request.image.name);
        callback(null, {});
      },
      look: (call: grpc.ServerUnaryCall<{ image: { image: string } }, object>, callback: grpc.sendUnaryData<object>) =>
        callback(null, stored.includes(call.request.image.image) ? { image: { id: 'sha256:1' } } : {}),
    },
  );
  await new Promise<void>((resolve, reject) => {
    server.bindAsync(`unix://${socket}`, grpc.ServerCredentials.createInsecure(), (error) =>
      error ? reject(error) : resolve(),
    );
  });
});

afterEach(() => {
  server.forceShutdown();
  rmSync(folder, { recursive: true });
});

it('imports images under the normalized names that pods look up', async () => {
  const archive = join(folder, 'image.tar');
  const files = [{ kind: 'file', name: 'a', data: Buffer.from('a') }] as const;
  writeFileSync(archive, buildImage({ reference: 'a', files }));
  expect(await importImage(socket, archive, ['docker.io/thing'])).toEqual(['docker.io/library/thing:latest']);
  await importImage(socket, archive, ['index.docker.io/user/app:1', 'registry.example/a/b']);
  expect(stored).toEqual(['docker.io/library/thing:latest', 'docker.io/user/app:1', 'registry.example/a/b:latest']);
});

/** Makes the fake containerd unpack layers. Returns the names that were stored at each commit of a layer. */
function serveSnapshots(applyFailure?: string): string[][] {
  const storedAtCommits: string[][] = [];
  const source = join(folder, 'layer');
  mkdirSync(source);
  const respond =
    <Request>(response: (request: Request) => object): grpc.handleUnaryCall<Request, object> =>
    ({ request }, callback) =>
      callback(null, response(request));
  const { stat, prepare, commit } = Snapshots.method;
  const methods = { status: RuntimeService.method.status, apply: Diff.method.apply, stat, prepare, commit };
  server.addService(
    Object.fromEntries(Object.entries(methods).map(([name, method]) => [name, methodDefinition(method)])),
    {
      status: respond(() => ({})),
      stat: (_call: unknown, callback: grpc.sendUnaryData<object>) => callback({ code: grpc.status.NOT_FOUND }),
      prepare: respond(() => ({ mounts: [{ type: 'bind', source }] })),
      apply: applyFailure
        ? (_call: unknown, callback: grpc.sendUnaryData<object>) =>
            callback({ code: grpc.status.UNKNOWN, details: applyFailure })
        : respond(({ diff }: { diff: { digest: string } }) => ({ applied: { digest: diff.digest } })),
      commit: respond(() => {
        storedAtCommits.push([...stored]);
        return {};
      }),
    },
  );
  return storedAtCommits;
}

it('gives an image its name only after its layers are unpacked and synced', async () => {
  const storedAtCommits = serveSnapshots();
  const archive = join(folder, 'image.tar');
  writeFileSync(archive, buildImage({ reference: 'a', files: [{ kind: 'file', name: 'a', data: Buffer.from('a') }] }));
  await importImage(socket, archive, ['registry.example/a']);
  expect(storedAtCommits).toEqual([[]]);
  expect(stored).toEqual(['registry.example/a:latest']);
});

it('writes a blob again only if containerd has its record but has lost its file', async () => {
  const archive = join(folder, 'image.tar');
  writeFileSync(archive, buildImage({ reference: 'a', files: [{ kind: 'file', name: 'a', data: Buffer.from('a') }] }));
  await importImage(socket, archive, ['registry.example/a']);
  expect(deleted).toEqual([]);
  hasLostFiles = true;
  await importImage(socket, archive, ['registry.example/a']);
  expect(written).toHaveLength(3);
});

it.each([
  ['write /var/lib/containerd/a: no space left on device', []],
  ['write /var/lib/containerd/a: input/output error', []],
  [
    'failed to get stream processor for application/x-encrypted: no processor for media-type',
    ['registry.example/a:latest'],
  ],
])('when unpacking fails with "%s", the stored names are %j', async (failure, names) => {
  serveSnapshots(failure);
  const archive = join(folder, 'image.tar');
  writeFileSync(archive, buildImage({ reference: 'a', files: [{ kind: 'file', name: 'a', data: Buffer.from('a') }] }));
  const imported = importImage(socket, archive, ['registry.example/a']);
  await (names.length > 0 ? imported : expect(imported).rejects.toThrow(failure));
  expect(stored).toEqual(names);
});

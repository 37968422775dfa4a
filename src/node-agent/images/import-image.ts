/**
 * Imports an image archive into containerd through its gRPC API: blobs into the content store under a lease (so that
 * garbage collection leaves them alone until an image refers to them), then the unpacked layers, then the images.
 * Importing the same archive twice changes nothing.
 */
import * as grpc from '@grpc/grpc-js';
import { Content, WriteAction } from '../../gen/containerd/services/content/v1/content_pb.ts';
import { Images } from '../../gen/containerd/services/images/v1/images_pb.ts';
import { ImageService } from '../../gen/runtime/v1/api_pb.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import { normalizeReference } from '../../lib/image-reference.ts';
import { containerdClient, grpcCode } from '../runtime/containerd-client.ts';
import { type Blob, type Descriptor, type ImageArchive, openImageArchive } from './image-archive.ts';
import { withImageLock } from './image-lock.ts';
import { underLease } from './lease.ts';
import { forgetBlob, isFileLost } from './lost-blobs.ts';
import { unpackImage } from './unpack-image.ts';

const CALL_TIMEOUT_MS = 30_000;
/** containerd's CRI service notices a new image asynchronously, usually within milliseconds. */
const CRI_VISIBLE_TIMEOUT_MS = 5_000;
const CRI_VISIBLE_POLL_MS = 20;

/**
 * Imports every image of an OCI or Docker archive (gzipped or not) so that pods can use it, and returns the images'
 * names. `names` replaces the names in the archive. `onWait` is called if the import must wait for a repair.
 *
 * @throws Error when the archive is not readable, `names` is given and the archive does not hold exactly one image, an
 * image has no name, or a call to containerd fails.
 */
export async function importImage(
  containerdSocket: string,
  archiveFile: string,
  names?: readonly string[],
  onWait?: () => void,
): Promise<string[]> {
  const archive = await openImageArchive(archiveFile);
  try {
    const wanted = chooseNames(archive, archiveFile, names);
    const store = async (leaseId: string) => {
      const content = containerdClient(Content, containerdSocket, { leaseId });
      const images = containerdClient(Images, containerdSocket, { leaseId });
      try {
        for (const blob of archive.blobs) await storeBlob(content, archive, blob, leaseId);
        // The names come last. containerd would unpack a named image for the first pod, without syncing its files.
        for (const { target } of wanted) await unpackImage(containerdSocket, leaseId, archive, target);
        for (const image of wanted) await storeImage(images, image.name, image.target);
      } finally {
        content.close();
        images.close();
      }
      await waitUntilVisible(
        containerdSocket,
        wanted.map((image) => image.name),
      );
    };
    await withImageLock({ socket: containerdSocket, mode: 'shared', onWait }, () =>
      underLease(containerdSocket, store),
    );
    return wanted.map((image) => image.name);
  } finally {
    await archive.close();
  }
}

function chooseNames(
  archive: ImageArchive,
  file: string,
  names: readonly string[] | undefined,
): { name: string; target: Descriptor }[] {
  if (names && archive.images.length !== 1) {
    throw new Error(
      `"${file}" holds ${archive.images.length} images, but --name requires an archive with exactly one image`,
    );
  }
  return archive.images.flatMap((image) => {
    const chosen = names?.map(normalizeReference) ?? image.names;
    if (chosen.length === 0)
      throw new Error(
        `image ${image.target.digest} in "${file}" has no name; if it is the only image in the archive, name it with --name`,
      );
    return chosen.map((name) => ({ name, target: image.target }));
  });
}

async function storeBlob(
  content: GrpcClient<typeof Content>,
  archive: ImageArchive,
  blob: Blob,
  leaseId: string,
): Promise<void> {
  if (await writeBlob(content, archive, blob, leaseId)) return;
  const { digest } = blob.descriptor;
  if (await isFileLost(content, digest)) {
    await forgetBlob(content, digest);
    if (await writeBlob(content, archive, blob, leaseId)) return;
  }
  await label(content, blob);
}

/** Returns false if containerd already has a record of the blob. */
async function writeBlob(
  content: GrpcClient<typeof Content>,
  archive: ImageArchive,
  blob: Blob,
  leaseId: string,
): Promise<boolean> {
  const { digest, size } = blob.descriptor;
  const ref = `${leaseId}-${digest}`;
  const stream = content.bidiStream(Content.method.write);
  const answers = stream[Symbol.asyncIterator]();
  try {
    stream.write({ action: WriteAction.STAT, ref, total: BigInt(size), expected: digest });
    let offset = Number((await nextAnswer(answers, digest)).offset);
    for await (const data of archive.read(blob, offset)) {
      stream.write({
        action: WriteAction.WRITE,
        ref,
        total: BigInt(size),
        expected: digest,
        offset: BigInt(offset),
        data,
      });
      offset = Number((await nextAnswer(answers, digest)).offset);
    }
    stream.write({
      action: WriteAction.COMMIT,
      ref,
      total: BigInt(size),
      expected: digest,
      offset: BigInt(offset),
      labels: blob.gcLabels,
    });
    await nextAnswer(answers, digest);
    stream.end();
    return true;
  } catch (error) {
    stream.cancel();
    if (grpcCode(error) !== grpc.status.ALREADY_EXISTS) throw error;
    return false;
  }
}

async function nextAnswer<T>(answers: AsyncIterator<T>, digest: string): Promise<T> {
  const answer = await answers.next();
  if (answer.done) throw new Error(`containerd ended the upload of ${digest} early`);
  return answer.value;
}

/**
 * Adds the labels that protect a blob's children from garbage collection, because a blob that already existed may lack
 * them.
 */
async function label(content: GrpcClient<typeof Content>, blob: Blob): Promise<void> {
  const keys = Object.keys(blob.gcLabels);
  if (keys.length === 0) return;
  await content.unary(
    Content.method.update,
    {
      info: { digest: blob.descriptor.digest, labels: blob.gcLabels },
      updateMask: { paths: keys.map((key) => `labels.${key}`) },
    },
    { deadline: Date.now() + CALL_TIMEOUT_MS },
  );
}

async function storeImage(images: GrpcClient<typeof Images>, name: string, target: Descriptor): Promise<void> {
  const { mediaType, digest } = target;
  const image = {
    name,
    labels: { 'io.cri-containerd.image': 'managed' },
    target: { mediaType, digest, size: BigInt(target.size) },
  };
  const deadline = Date.now() + CALL_TIMEOUT_MS;
  try {
    await images.unary(Images.method.create, { image }, { deadline });
  } catch (error) {
    if (grpcCode(error) !== grpc.status.ALREADY_EXISTS) throw error;
    await images.unary(Images.method.update, { image }, { deadline });
  }
}

/** Waits until the CRI service sees the images. Before that, a pod that uses them would try to pull them. */
async function waitUntilVisible(socket: string, names: readonly string[]): Promise<void> {
  const cri = containerdClient(ImageService, socket);
  const deadline = Date.now() + CRI_VISIBLE_TIMEOUT_MS;
  try {
    for (const image of names) {
      for (;;) {
        const status = await cri.unary(ImageService.method.imageStatus, { image: { image } }, { deadline });
        if (status.image) break;
        await sleep(CRI_VISIBLE_POLL_MS);
      }
    }
  } catch (error) {
    if (grpcCode(error) === grpc.status.UNIMPLEMENTED) return;
    throw new Error(
      `containerd stored ${names.join(', ')}, but its CRI service did not confirm that it sees the images`,
      { cause: error },
    );
  } finally {
    cri.close();
  }
}

/** Reads an image from the containerd of a node on this host. */
import { status } from '@grpc/grpc-js';
import { Content } from '../../../gen/containerd/services/content/v1/content_pb.ts';
import { Images } from '../../../gen/containerd/services/images/v1/images_pb.ts';
import { normalizeReference } from '../../../lib/image-reference.ts';
import { containerdClient, grpcCode } from '../../../node-agent/runtime/containerd-client.ts';
import { CliError } from '../../cli-error.ts';
import type { ImageSource } from './image-source.ts';

const callLimitMs = 30_000;

/** @throws CliError when the node has no such image */
export async function openNodeImage(socket: string, node: string, image: string): Promise<ImageSource> {
  const name = normalizeReference(image);
  const images = containerdClient(Images, socket);
  const content = containerdClient(Content, socket);
  const limit = () => ({ deadline: Date.now() + callLimitMs });
  try {
    const { image: found } = await images.unary(Images.method.get, { name }, limit());
    const { mediaType = '', digest = '', size = 0n } = found?.target ?? {};
    return {
      images: [{ names: [name], target: { mediaType, digest, size: Number(size) } }],
      has: (one) =>
        content.unary(Content.method.info, { digest: one }, limit()).then(
          () => true,
          (error: unknown) => {
            if (grpcCode(error) === status.NOT_FOUND) return false;
            throw error;
          },
        ),
      async *read(one, offset) {
        const call = content.serverStream(Content.method.read, { digest: one, offset: BigInt(offset), size: 0n });
        for await (const { data } of call) yield data;
      },
      close: async () => content.close(),
    };
  } catch (error) {
    content.close();
    if (grpcCode(error) !== status.NOT_FOUND) throw error;
    throw new CliError(`node ${node} has no image ${name}: "trimast image where ${image}" shows which nodes have it`);
  } finally {
    images.close();
  }
}

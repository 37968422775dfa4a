/**
 * Converts the blob reports, image reports and blob queries of nodes from gRPC messages to calls on
 * {@link ContentIndex} and `ImageIndex`.
 */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import type {
  ContentReport,
  FindContentRequest,
  FindContentResponseSchema,
  KnownImage,
} from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Neighbour } from '../../network/neighbours.ts';
import { DispatchError } from '../dispatch-error.ts';
import type { ContentIndex, ContentReporter } from './content-index.ts';
import type { ImageIndex } from './image-index.ts';

const digestBytes = 32;
/** The maximum length of an image name, including registry, path and tag or digest. */
const maxNameLength = 1_000;
/** The maximum number of failed nodes that one query may exclude. */
const maxFailed = 100;

/**
 * Applies a node's report of added and removed blobs. An invalid report is logged instead of thrown, so that it does
 * not interrupt the node's heartbeats.
 */
export function takeReport(reporter: ContentReporter, report: ContentReport, logger: Logger): void {
  try {
    reporter.take({ first: report.first, added: digestsOf(report.added), removed: digestsOf(report.removed) });
  } catch (error) {
    logger.warn({ err: error }, "ignored an invalid report of a node's image blobs");
  }
}

/** Adds the reported images to the index, skipping those with an overlong name or an invalid digest. */
export function takeImages(images: Pick<ImageIndex, 'take'>, known: readonly KnownImage[], nowMs = Date.now()): void {
  for (const { name, digest, atMs, everyPod, secrets } of known) {
    if (name.length > maxNameLength || digest.length !== digestBytes) continue;
    images.take({
      name,
      // Copy the digest, so that it does not keep the whole message in memory.
      digest: Uint8Array.from(digest),
      // Clamp the time, because a report from the future would override all later ones.
      atMs: atMs > nowMs ? BigInt(Math.floor(nowMs)) : atMs,
      everyPod,
      secrets: secrets.map(({ namespace, name: secret, uid }) => ({ namespace, name: secret, uid })),
    });
  }
}

/**
 * Chooses the node from which `receiver` should fetch a blob. `placeOf` returns the address of a node's agent, or
 * undefined if that agent is unavailable.
 *
 * @throws DispatchError INVALID_ARGUMENT for an invalid request
 */
export function findContent(
  content: ContentIndex,
  receiver: string,
  { digest, failed }: FindContentRequest,
  placeOf: (node: string) => Neighbour | undefined,
): MessageInitShape<typeof FindContentResponseSchema> {
  if (digest.length !== digestBytes || failed.length > maxFailed)
    throw new DispatchError(
      status.INVALID_ARGUMENT,
      `expected a digest of ${digestBytes} bytes and at most ${maxFailed} failed nodes`,
    );
  const isThere = (node: string) => placeOf(node) !== undefined;
  const found = content.find(digestsOf(digest)[0]!, receiver, new Set(failed), isThere);
  const place = found === undefined ? undefined : placeOf(found);
  return { sources: place ? [{ node: place.name, host: place.host, port: place.port }] : [] };
}

function digestsOf(bytes: Uint8Array): string[] {
  if (bytes.length % digestBytes !== 0)
    throw new RangeError(`the list of digests has ${bytes.length} bytes, which is not a multiple of the digest size`);
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length / digestBytes }, (_, i) =>
    buffer.toString('latin1', i * digestBytes, (i + 1) * digestBytes),
  );
}

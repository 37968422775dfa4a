/** Both ends of a move: the target fetches `GET /volumeImage/ID` from the source, with mutual TLS. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { get } from 'node:https';
import { pipeline } from 'node:stream/promises';
import { checkServerIdentity, type TLSSocket } from 'node:tls';
import { ApiError } from '../../api/status.ts';
import type { JobRequests } from '../../backup/volumes/jobs.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { run } from '../../storage/local/commands.ts';
import { allocateImage, makeImage } from '../../storage/local/images.ts';
import type { VolumeRecord } from '../../storage/local/records.ts';
import type { Transfers } from '../../storage/local/transfers.ts';
import { decodeImage, digestOf, encodeImage } from './image-stream.ts';
import { type JobControl, mibText } from './job-table.ts';

const recordHeader = 'trimast-volume';
const nodePrefix = 'system:node:';
const idleTimeoutMs = 120_000;

/**
 * Sends the volume's image, but only to the node that the volume was sealed for when its move began. @throws ApiError
 */
export async function serveImage(disks: Transfers, id: string, request: IncomingMessage, response: ServerResponse) {
  const caller = String((request.socket as TLSSocket).getPeerCertificate().subject?.CN);
  if (!caller.startsWith(nodePrefix)) throw new ApiError('Forbidden', 'only nodes may fetch volume images');
  const { image, record } = await disks.sealedFor(id, caller.slice(nodePrefix.length)).catch((cause: Error) => {
    throw new ApiError('Forbidden', cause.message, undefined, { cause });
  });
  response.writeHead(200, { [recordHeader]: encodeURIComponent(JSON.stringify(record)) });
  // On an error, the connection is dropped. The receiver detects the truncated stream.
  await pipeline(encodeImage(image), response).catch(() => response.destroy());
}

export async function pullImage(
  job: JobRequests['pull'],
  disks: Transfers,
  certificates: Pick<ReloadingCertificates, 'current'>,
  { signal, report }: JobControl,
): Promise<object> {
  const failed = (cause: Error) => {
    throw new Error(`cannot copy from node "${job.source.nodeName}": ${cause.message}`, { cause });
  };
  const response = await openImage(job, certificates, signal).catch(failed);
  try {
    const { source: _, ...original }: VolumeRecord = JSON.parse(
      decodeURIComponent(String(response.headers[recordHeader])),
    );
    const { capacityBytes } = original;
    await disks.add({ ...original, id: job.volumeId, name: job.name, sharedBytes: 0 }, async (image) => {
      await makeImage(image, capacityBytes);
      await allocateImage(image);
      const progress = (bytes: number) => report(`copied ${mibText(bytes)} of ${mibText(capacityBytes)}`);
      const expected = await decodeImage(response, image, progress).catch(failed);
      report('verifying the copy');
      // Drops the image from the page cache, so that the verification reads from the disk.
      await run('dd', [`if=${image}`, 'iflag=nocache', 'count=0', 'status=none']);
      if (!expected.equals(await digestOf(image, signal))) throw new Error('the copy differs from its source');
    });
    return {};
  } finally {
    response.destroy();
  }
}

function openImage(
  { source: { host, port, nodeName }, sourceId }: JobRequests['pull'],
  certificates: Pick<ReloadingCertificates, 'current'>,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = get({
      ...{ host, port, signal, path: `/volumeImage/${encodeURIComponent(sourceId)}`, ...certificates.current },
      agent: false,
      timeout: idleTimeoutMs,
      checkServerIdentity: (name, certificate) =>
        certificate.subject.CN === nodePrefix + nodeName
          ? checkServerIdentity(name, certificate)
          : new Error(`the certificate belongs to "${certificate.subject.CN}", not to that node`),
    });
    request.on('error', reject);
    request.on('timeout', () => request.destroy(new Error(`no data was received for ${idleTimeoutMs / 1000} s`)));
    request.on('response', (response) => {
      if (response.statusCode === 200) return resolve(response);
      response.once('data', (text) => request.destroy(new Error(`HTTP ${response.statusCode}: ${text}`)));
      response.once('close', () => reject(new Error(`HTTP ${response.statusCode}`)));
    });
  });
}

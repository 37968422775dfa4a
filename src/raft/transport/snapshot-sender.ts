/**
 * Sends a snapshot file to a peer on a separate connection, starting after the bytes that the peer already has. Flow
 * control and a rate limit keep the transfer from starving log replication of disk, network and CPU time.
 */
import { open } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { InstallSnapshotRequestSchema, InstallSnapshotResponseSchema } from '../../gen/trimast/raft/v1/raft_pb.ts';
import { ClientStream, type ClientTls } from '../../lib/lean-grpc/index.ts';
import type { Message, SnapshotMeta } from '../core/types.ts';
import { snapshotPath } from '../snapshot-file.ts';
import { TokenBucket } from '../token-bucket.ts';
import type { RaftPeer } from '../types.ts';
import { helloTo, type Self } from './channel.ts';
import { messageToWire } from './message-codec.ts';

/** A transfer that takes longer than this is aborted. The next attempt resumes it, or starts with a newer snapshot. */
const transferTimeoutMs = 30 * 60_000;
/** Small enough that reading, checksumming and encrypting a chunk does not stall this thread. */
const chunkBytes = 128 << 10;
/** The fraction of the rate limit that applies while entries are queued faster than the same peer reads them. */
const busyShare = 1 / 4;

export interface SnapshotTransfer {
  readonly self: Self;
  readonly peer: RaftPeer;
  readonly tls: ClientTls;
  readonly dataDir: string;
  readonly message: Message;
  readonly bytesPerSecond: number;
  /** Whether entries are queued faster than the peer reads them, which slows the transfer down. */
  readonly isBusy: () => boolean;
  readonly signal: AbortSignal;
}

type Request = NonNullable<MessageInitShape<typeof InstallSnapshotRequestSchema>['message']>;

/**
 * Resolves with the number of bytes sent, once the peer has the snapshot on disk.
 *
 * @throws the stream's GrpcError, an error from reading the file, or an Error if the transfer is aborted or times out
 */
export async function sendSnapshot(transfer: SnapshotTransfer): Promise<number> {
  const { self, peer, tls, dataDir, message, bytesPerSecond, isBusy, signal } = transfer;
  const have = Promise.withResolvers<number>();
  const installed = Promise.withResolvers<void>();
  const broken = new AbortController();
  let room = Promise.withResolvers<void>();
  const fail = (error: Error) => {
    have.reject(error);
    installed.reject(error);
    room.reject(error);
    broken.abort(error);
  };
  // Avoid unhandled rejections: a promise may be rejected before it is awaited.
  for (const { promise } of [have, installed, room]) promise.catch(() => undefined);
  const stream = new ClientStream({
    address: peer.address,
    path: '/trimast.raft.v1.RaftService/InstallSnapshot',
    tls,
    onMessage(bytes) {
      const { answer } = fromBinary(InstallSnapshotResponseSchema, bytes);
      if (answer.case === 'have') have.resolve(Number(answer.value.offset));
      else if (answer.case === 'installed') installed.resolve();
    },
    onDrain: () => room.resolve(),
    onEnd: fail,
  });
  const abort = () => fail(new Error('the snapshot transfer was aborted'));
  const late = setTimeout(() => fail(new Error('the snapshot transfer timed out')), transferTimeoutMs);
  if (signal.aborted) abort();
  else signal.addEventListener('abort', abort, { once: true });
  const write = async (request: Request) => {
    stream.write(toBinary(InstallSnapshotRequestSchema, create(InstallSnapshotRequestSchema, { message: request })));
    stream.flush();
    while (!stream.writable && !broken.signal.aborted) {
      room = Promise.withResolvers();
      await room.promise;
    }
    broken.signal.throwIfAborted();
  };
  const file = await open(snapshotPath(dataDir, message.snapshot as SnapshotMeta), 'r');
  try {
    await write({ case: 'header', value: { hello: helloTo(self, peer.id), message: messageToWire(message) } });
    const offset = await have.promise;
    const bucket = new TokenBucket(chunkBytes * 8, performance.now());
    let bytes = 0;
    let fileChecksum = 0;
    for (;;) {
      const data = Buffer.allocUnsafeSlow(chunkBytes);
      // The bytes that the peer already has are read too, because the checksum covers the whole file.
      const wanted = bytes < offset ? Math.min(chunkBytes, offset - bytes) : chunkBytes;
      const { bytesRead } = await file.read(data, 0, wanted, bytes);
      if (bytesRead === 0) break;
      const piece = data.subarray(0, bytesRead);
      fileChecksum = crc32(piece, fileChecksum);
      bytes += bytesRead;
      if (bytes <= offset) continue;
      await write({ case: 'chunk', value: { data: piece, checksum: crc32(piece) } });
      const pauseMs = bucket.take(bytesRead, isBusy() ? bytesPerSecond * busyShare : bytesPerSecond, performance.now());
      if (pauseMs >= 1) await sleep(pauseMs, undefined, { signal: broken.signal });
    }
    await write({ case: 'end', value: { fileBytes: BigInt(bytes), fileChecksum } });
    await installed.promise;
    return bytes - Math.min(offset, bytes);
  } catch (error) {
    throw broken.signal.aborted ? (broken.signal.reason as Error) : error;
  } finally {
    signal.removeEventListener('abort', abort);
    clearTimeout(late);
    stream.close();
    await file.close();
  }
}

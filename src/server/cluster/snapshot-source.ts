/** Sends and receives snapshots of the whole state at one revision, for backups. */
import { once } from 'node:events';
import { crc32 } from 'node:zlib';
import type * as grpc from '@grpc/grpc-js';
import {
  ClusterService,
  type SnapshotResponse,
  type SnapshotResponse_Header,
} from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import { programVersion } from '../../lib/process/program.ts';
import type { Store } from '../../store/types.ts';
import type { ClusterIdentity } from './cluster-identity.ts';

const linearizableTimeoutMs = 10_000;
/** A snapshot is abandoned if its reader makes no progress for this long. */
const stalledTimeoutMs = 60_000;

export interface SnapshotSource {
  readonly store: Pick<Store, 'linearizable' | 'stateHash'>;
  readonly takeSnapshot: () => Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  readonly identity: ClusterIdentity;
}

export interface TakenSnapshot {
  readonly clusterId: string;
  readonly epoch: number;
  readonly revision: number;
  readonly appliedIndex: number;
  readonly version: string;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * Takes a snapshot that contains every write that any master acknowledged before the call.
 * @throws StoreError unavailable
 */
export async function takeSnapshot({ store, takeSnapshot: take, identity }: SnapshotSource): Promise<TakenSnapshot> {
  await store.linearizable({ timeoutMs: linearizableTimeoutMs });
  // Both calls run in the same event loop turn, so they see the same state.
  const { revision, appliedIndex } = store.stateHash();
  const chunks = inSlices(take());
  return {
    clusterId: identity.clusterId,
    epoch: identity.epoch ?? 1,
    revision,
    appliedIndex,
    version: programVersion,
    chunks,
  };
}

/** Yields to the event loop between chunks, because each takes a few milliseconds to produce. */
async function* inSlices(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    yield chunk;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Streams a snapshot to a gRPC caller, with backpressure. Resolves when everything is written. */
export async function sendSnapshot(
  call: grpc.ServerWritableStream<unknown, object>,
  source: SnapshotSource,
): Promise<void> {
  const { chunks, ...header } = await takeSnapshot(source);
  const write = async (message: object) => {
    if (call.cancelled) throw new Error('the caller has disconnected');
    if (!call.write({ message })) await once(call, 'drain', { signal: AbortSignal.timeout(stalledTimeoutMs) });
  };
  const { clusterId, epoch, revision, appliedIndex, version } = header;
  const value = { clusterId, epoch, revision: BigInt(revision), appliedIndex: BigInt(appliedIndex), version };
  await write({ case: 'header', value });
  let count = 0n;
  let bytes = 0n;
  for await (const data of chunks) {
    await write({ case: 'chunk', value: { data, checksum: crc32(data) } });
    count++;
    bytes += BigInt(data.length);
  }
  await write({ case: 'end', value: { chunks: count, bytes } });
}

/**
 * Receives a snapshot, and verifies each chunk's checksum and the chunk count.
 * @throws Error if the header does not arrive; later failures are thrown while iterating over `chunks`
 * @deprecated Use {@link withSnapshot}, which also cancels the call.
 */
export async function fetchSnapshot(client: GrpcClient<typeof ClusterService>): Promise<TakenSnapshot> {
  return receiveSnapshot(client.serverStream(ClusterService.method.snapshot, {}));
}

/**
 * Like {@link fetchSnapshot}, but cancels the call once `use` ends. An unread call would keep the process alive.
 * Only the start has a timeout, because a large snapshot takes long. Keepalive pings do not cover it: they begin after
 * the TLS handshake.
 */
export async function withSnapshot<T>(
  client: GrpcClient<typeof ClusterService>,
  use: (snapshot: TakenSnapshot) => Promise<T>,
  startTimeoutMs = stalledTimeoutMs,
): Promise<T> {
  const stream = client.serverStream(ClusterService.method.snapshot, {});
  const timer = setTimeout(
    () =>
      stream.destroy(new Error(`the master's gRPC port did not start a snapshot within ${startTimeoutMs / 1000} s`)),
    startTimeoutMs,
  );
  try {
    return await use(await receiveSnapshot(stream).finally(() => clearTimeout(timer)));
  } finally {
    stream.on('error', () => undefined).cancel();
  }
}

async function receiveSnapshot(stream: AsyncIterable<SnapshotResponse>): Promise<TakenSnapshot> {
  const messages = stream[Symbol.asyncIterator]();
  const first = (await messages.next()).value?.message;
  if (first?.case !== 'header') throw new Error('the master sent no snapshot');
  const header: SnapshotResponse_Header = first.value;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    let count = 0n;
    for (;;) {
      const { done, value } = await messages.next();
      const message = done ? undefined : value.message;
      if (message?.case === 'chunk') {
        const { data, checksum } = message.value;
        if (crc32(data) !== checksum) throw new Error(`chunk ${count} of the snapshot fails its checksum`);
        count++;
        yield data;
      } else if (message?.case === 'end') {
        if (message.value.chunks !== count)
          throw new Error(`received ${count} chunks of the snapshot, but the master sent ${message.value.chunks}`);
        return;
      } else throw new Error('the snapshot was cut short: try again');
    }
  }
  return {
    clusterId: header.clusterId,
    epoch: header.epoch,
    revision: Number(header.revision),
    appliedIndex: Number(header.appliedIndex),
    version: header.version,
    chunks: chunks(),
  };
}

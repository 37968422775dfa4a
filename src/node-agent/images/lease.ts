/** A containerd lease protects new blobs and snapshots from garbage collection until something refers to them. */
import { randomUUID } from 'node:crypto';
import * as grpc from '@grpc/grpc-js';
import { Leases } from '../../gen/containerd/services/leases/v1/leases_pb.ts';
import { containerdClient, grpcCode } from '../runtime/containerd-client.ts';

/** The lease expires on its own if this process dies. It outlasts the import of a large image onto a slow disk. */
const LEASE_MS = 6 * 60 * 60_000;
const CALL_TIMEOUT_MS = 30_000;

/** A `fixedId` replaces the lease that an interrupted run has left, and so frees what that lease holds. */
export async function underLease(
  socket: string,
  work: (leaseId: string) => Promise<void>,
  fixedId?: string,
): Promise<void> {
  const leases = containerdClient(Leases, socket);
  const id = fixedId ?? `trimast-import-${randomUUID()}`;
  try {
    if (fixedId !== undefined)
      await leases
        .unary(Leases.method.delete, { id, sync: true }, { deadline: Date.now() + CALL_TIMEOUT_MS })
        .catch((error) => {
          if (grpcCode(error) !== grpc.status.NOT_FOUND) throw error;
        });
    const expire = new Date(Date.now() + LEASE_MS).toISOString();
    await leases.unary(
      Leases.method.create,
      { id, labels: { 'containerd.io/gc.expire': expire } },
      { deadline: Date.now() + CALL_TIMEOUT_MS },
    );
    try {
      await work(id);
    } finally {
      await leases.unary(Leases.method.delete, { id }, { deadline: Date.now() + CALL_TIMEOUT_MS });
    }
  } finally {
    leases.close();
  }
}

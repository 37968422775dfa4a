// Shared code for locks, elections and queues: clients for etcd's services, and a lease that is kept alive. Needs only
// stock gRPC.
import { isIP } from 'node:net';
import { fileURLToPath } from 'node:url';
import { loadPackageDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const files = ['etcdserverpb/rpc', 'v3lockpb/v3lock', 'v3electionpb/v3election'].map((file) => `etcd/${file}.proto`);
const includeDirs = [fileURLToPath(new URL('../../proto', import.meta.url))];
const protos = loadSync(files, { includeDirs, longs: String, enums: String, defaults: true });
const { etcdserverpb, v3lockpb, v3electionpb } = loadPackageDefinition(protos);
const leaseSeconds = 10;
const renewIntervalMs = 1_000;
/** The `lost` signal aborts this long before the lease can expire, which gives the work time to stop. */
const marginMs = 3_000;

export class Etcd {
  /** `address` is HOST:PORT, and `options` are gRPC channel options. */
  constructor(address, tls, options = {}) {
    // Node.js rejects an IP address as a TLS server name. Every master's certificate includes the name `kubernetes`.
    const isAddress = isIP(address.replace(/^\[|\]?:\d+$/g, '')) !== 0;
    const pings = { 'grpc.keepalive_time_ms': 3_000, 'grpc.keepalive_timeout_ms': 3_000 };
    const channel = { ...(isAddress && { 'grpc.ssl_target_name_override': 'kubernetes' }), ...pings, ...options };
    const { KV, Lease, Watch } = etcdserverpb;
    const services = { kv: KV, leases: Lease, watches: Watch, locks: v3lockpb.Lock, elections: v3electionpb.Election };
    for (const [name, Service] of Object.entries(services)) this[name] = new Service(address, tls, channel);
  }

  close() {
    for (const client of Object.values(this)) client.close();
  }
}

/** Makes a unary call, as in `ask(etcd.kv, 'Range', { key })`. The signal cancels the call. */
export function ask(client, name, request, signal) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const cancel = () => call.cancel();
    const call = client[name](request, (error, answer) => {
      signal?.removeEventListener('abort', cancel);
      if (signal?.aborted || error) reject(signal?.reason ?? error);
      else resolve(answer);
    });
    signal?.addEventListener('abort', cancel);
  });
}

/**
 * Returns the revision at which a lock or election key was created. Each holder of the lock or leadership has a higher
 * revision than the previous holder.
 */
export async function fencingRevision({ kv }, key, lost) {
  const { kvs } = await ask(kv, 'Range', { key }, lost);
  if (kvs.length === 0) throw new Error('the lease has expired');
  return BigInt(kvs[0].createRevision);
}

/**
 * Runs `work(lease, lost)` with a lease that is kept alive. The lease's keys are deleted when `work` ends, or when the
 * lease expires because this program has died or cannot renew it.
 */
export async function withLease({ leases }, work) {
  const lost = new AbortController();
  const lose = () => lost.abort(new Error('the lease could not be renewed'));
  let expiry;
  let safeUntilMs = 0;
  let isOver = false;
  // Postpones the abort of `lost`. The TTL is counted from when the request was sent, which is safe because the server
  // starts counting later.
  const extend = (sentMs, seconds) => {
    if (isOver) return;
    safeUntilMs = Math.max(safeUntilMs, sentMs + seconds * 1_000 - marginMs);
    clearTimeout(expiry);
    expiry = setTimeout(lose, Math.max(0, safeUntilMs - performance.now()));
  };
  const grantSentMs = performance.now();
  const { ID, TTL } = await ask(leases, 'LeaseGrant', { TTL: leaseSeconds }, AbortSignal.timeout(leaseSeconds * 1_000));
  extend(grantSentMs, Number(TTL));
  const renewals = setInterval(() => {
    const sentMs = performance.now();
    const renewal = leases.LeaseKeepAlive({ deadline: Date.now() + leaseSeconds * 1_000 });
    renewal.on('data', ({ TTL }) => (TTL === '0' ? lose() : extend(sentMs, Number(TTL))));
    // Ignores the error, because the next renewal may succeed. If none does, the `expiry` timer fires.
    renewal.on('error', () => undefined);
    renewal.end({ ID });
  }, renewIntervalMs);
  try {
    return await work(ID, lost.signal);
  } finally {
    isOver = true;
    clearInterval(renewals);
    clearTimeout(expiry);
    // Ignores a failed revocation, because the lease expires anyway.
    await ask(leases, 'LeaseRevoke', { ID }, AbortSignal.timeout(marginMs)).catch(() => undefined);
  }
}

/**
 * Rejects writes by etcd clients to Kubernetes objects and the masters' internal keys, which share the key space. Such
 * writes would bypass the rules of the Kubernetes API. Reads and watches are not restricted here.
 */

import { GrpcError, grpcStatus } from '../../lib/lean-grpc/index.ts';
import type { KeyRange, Operation, Transaction } from '../../store/types.ts';

/** The prefixes of Kubernetes objects and of the masters' internal keys. Each ends with a slash. */
export const protectedPrefixes: readonly string[] = ['/registry/', '/trimast/'];

export function protectedPrefixOf(range: KeyRange): string | undefined {
  // A fast path: most user keys do not start with a slash.
  if (range.end === undefined && range.key.charCodeAt(0) !== 0x2f) return undefined;
  return protectedPrefixes.find((prefix) => overlaps(range, prefix));
}

function overlaps({ key, end }: KeyRange, prefix: string): boolean {
  if (end === undefined) return key.startsWith(prefix);
  const afterPrefix = `${prefix.slice(0, -1)}0`;
  return key < afterPrefix && (end === '' || end > prefix) && (end === '' || key < end);
}

/** @throws GrpcError PERMISSION_DENIED */
export function refuseProtected(operations: readonly Operation[]): void {
  for (const operation of operations) {
    if (operation.type === 'range') continue;
    if (operation.type === 'transaction') refuseProtectedTransaction(operation.transaction);
    else refuseProtectedRange(operation.type === 'put' ? { key: operation.key } : operation);
  }
}

export function refuseProtectedTransaction({ success, failure }: Transaction): void {
  refuseProtected(success);
  if (failure) refuseProtected(failure);
}

/** @throws GrpcError PERMISSION_DENIED */
export function refuseProtectedRange(range: KeyRange): void {
  const prefix = protectedPrefixOf(range);
  if (prefix !== undefined) throw new GrpcError(grpcStatus.permissionDenied, protectionMessage(prefix));
}

export function protectionMessage(prefix: string): string {
  return prefix === '/registry/'
    ? 'etcdserver: permission denied: keys under /registry/ are Kubernetes objects; change them through the Kubernetes API (kubectl), and keep other keys and ranges outside of this prefix'
    : `etcdserver: permission denied: keys under ${prefix} are reserved for the masters; keep other keys and ranges outside of this prefix`;
}

/** Chooses a volume's size for a requested range. */
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/status.ts';

/** In bytes; 0 means unspecified. */
export interface SizeRange {
  readonly required: number;
  readonly limit: number;
}

const mib = 1024 ** 2;
/** The minimum size of a new volume, also in block mode. A smaller volume cannot hold a useful file system. */
export const minVolumeBytes: number = 16 * mib;
/** The size for a request without a required size, unless its limit is lower or its data needs more. */
const usualBytes = 1024 * mib;
/** Sizes are multiples of this block size. */
const blockBytes = 4096;

/**
 * `atLeast` is the size that the volume's data needs.
 * @throws GrpcError OUT_OF_RANGE if the range is invalid or no suitable size is within it
 */
export function chooseSize({ required, limit }: SizeRange, atLeast: number = minVolumeBytes): number {
  if (required < 0 || limit < 0 || !Number.isSafeInteger(required) || !Number.isSafeInteger(limit))
    throw new GrpcError(grpcStatus.outOfRange, 'required_bytes or limit_bytes is negative or too large');
  if (limit !== 0 && required > limit)
    throw new GrpcError(grpcStatus.outOfRange, `required_bytes (${required}) is greater than limit_bytes (${limit})`);
  const wanted = required === 0 ? Math.min(usualBytes, limit === 0 ? usualBytes : limit) : required;
  const size = Math.max(Math.ceil(wanted / blockBytes) * blockBytes, atLeast);
  if (limit === 0 || size <= limit) return size;
  const largest = Math.floor(limit / blockBytes) * blockBytes;
  if (largest >= Math.max(required, atLeast)) return largest;
  throw new GrpcError(grpcStatus.outOfRange, `the volume needs at least ${size} bytes, but limit_bytes is ${limit}`);
}

export function fits(bytes: number, { required, limit }: SizeRange): boolean {
  return bytes >= required && (limit === 0 || bytes <= limit);
}

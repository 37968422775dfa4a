/** Parses a namespace's image quota, or the size limit of an image cache. Pure. */
import { parseQuantity } from '../api/meta/quantity.ts';
import { RegistryError } from './registry-error.ts';

const nanosPerUnit = 1_000_000_000n;

/**
 * Parses a quantity such as `10Gi` into bytes.
 *
 * @throws RegistryError for an invalid quantity, which blocks pushes until it is corrected
 */
export function parseQuota(text: string): number {
  try {
    return Number(parseQuantity(text).nanos / nanosPerUnit);
  } catch (cause) {
    throw new RegistryError('DENIED', `the image quota or cache size "${text}" is not a quantity such as 10Gi`, {
      cause,
    });
  }
}

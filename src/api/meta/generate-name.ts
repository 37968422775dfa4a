/** Generates object names from `metadata.generateName`. */

/** The Kubernetes alphabet, without vowels (to avoid words) and easily confused characters. */
export const nameSuffixAlphabet = 'bcdfghjklmnpqrstvwxz2456789';
export const nameSuffixLength = 5;
/** The prefix and the suffix must fit into 63 characters. */
const maxPrefixLength = 63 - nameSuffixLength;

/**
 * Returns `prefix`, truncated to fit, followed by five random characters. `randomIndex(n)` must return a uniform
 * integer from 0 to n - 1.
 */
export function generateName(prefix: string, randomIndex: (count: number) => number): string {
  let suffix = '';
  for (let i = 0; i < nameSuffixLength; i++) suffix += nameSuffixAlphabet[randomIndex(nameSuffixAlphabet.length)];
  return prefix.slice(0, maxPrefixLength) + suffix;
}

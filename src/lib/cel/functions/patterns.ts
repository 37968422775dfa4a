/** Regular expressions in RE2 syntax, for which one search takes time linear in the length of the text. */
import { RE2JS } from 're2js';
import { CelEvaluationError } from '../errors.ts';

const maxCached = 512;
const cache = new Map<string, RE2JS>();

/**
 * Compiles the pattern and caches the result.
 *
 * @throws CelEvaluationError if the pattern is not valid RE2
 */
export function compilePattern(pattern: string): RE2JS {
  const known = cache.get(pattern);
  if (known) return known;
  let compiled: RE2JS;
  try {
    compiled = RE2JS.compile(pattern);
  } catch (error) {
    throw new CelEvaluationError((error as Error).message, { cause: error });
  }
  if (cache.size >= maxCached) cache.delete(cache.keys().next().value!);
  cache.set(pattern, compiled);
  return compiled;
}

export function matchesPattern(text: string, pattern: string): boolean {
  return compilePattern(pattern).matcher(text).find();
}

/** Returns at most `limit` matches, or all of them if `limit` is negative. */
export function findAll(text: string, pattern: string, limit: number): string[] {
  const matcher = compilePattern(pattern).matcher(text);
  const found: string[] = [];
  while ((limit < 0 || found.length < limit) && matcher.find()) found.push(matcher.group() ?? '');
  return found;
}

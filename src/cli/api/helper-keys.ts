/**
 * Tells the helper keys of a manifest, such as a holder for YAML anchors, from misspelled fields. Only the server knows
 * which fields are unknown, so this reads its refusal. Pure.
 */
import { ApiError } from '../../api/status.ts';

const strictPrefix = 'strict decoding error: ';
const unknownField = /unknown field "((?:[^"\\]|\\.)*)"(?:, |$)/g;
/** No Kubernetes field starts with `x-` or with another character than a letter, and no typo is likely to. */
const helperPath = /^[^a-z]|(^|\.)x-/i;

/** Whether strict validation refused nothing but helper keys. `anchored` are the top-level keys that define anchors. */
export function refusesOnlyHelperKeys(error: unknown, anchored: readonly string[]): boolean {
  if (!(error instanceof ApiError) || !error.message.includes(strictPrefix)) return false;
  const problems = error.message.split(strictPrefix).at(-1)!;
  const isHelper = (path: string) => helperPath.test(path) || anchored.includes(path);
  return problems.replace(unknownField, (whole, path: string) => (isHelper(path) ? '' : whole)) === '';
}

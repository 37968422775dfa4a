/** Validates the taints and labels that a node registers with. Pure. */
import type { Taint } from '../../api/generated/types/core-v1.ts';
import { validLabelValue, validQualifiedName } from '../../api/meta/names.ts';
import { nodeMaySetLabel } from '../../api/meta/node-labels.ts';

const EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];

/**
 * Parses taints of the form `KEY[=VALUE]:EFFECT`, as `kubectl taint` does.
 * @throws Error for an invalid or duplicate taint
 */
export function parseTaints(texts: readonly string[] = []): Taint[] {
  const seen = new Set<string>();
  return texts.map((text) => {
    const [, key = '', value = '', effect = ''] = /^([^=:]+)(?:=([^:]*))?:(.*)$/.exec(text) ?? [];
    const problem = EFFECTS.includes(effect)
      ? (validQualifiedName(key) ?? validLabelValue(value))
      : `must have the form KEY[=VALUE]:EFFECT, where EFFECT is one of ${EFFECTS.join(', ')}`;
    if (problem) throw new Error(`taint "${text}": ${problem}`);
    if (seen.has(`${key}:${effect}`)) throw new Error(`taint "${text}": another taint has the same key and effect`);
    seen.add(`${key}:${effect}`);
    return { key, ...(value !== '' && { value }), effect };
  });
}

/** Returns the reason why the API would reject a Node that registers with this label, if any. */
export function labelProblem(key: string, value: string): string | undefined {
  const problem = nodeMaySetLabel(key)
    ? (validQualifiedName(key) ?? validLabelValue(value))
    : 'a node may not set this label on itself; use "kubectl label node" after the node has joined';
  return problem && `label "${key}": ${problem}`;
}

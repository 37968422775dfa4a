/**
 * Secret references in the output settings of a LogPipeline: `{secretKeyRef: {name, key}}` may replace any string
 * except the output's `type`.
 */
import type { LogPipelineOutput, LogPipelineSpec, SecretText } from './types.ts';

/** Names of the Secrets that a pipeline needs, each once. */
export function secretsOf({ output }: LogPipelineSpec): string[] {
  const names = new Set<string>();
  replaceSecrets(output, ({ secretKeyRef }) => {
    names.add(secretKeyRef.name);
    return '';
  });
  return [...names];
}

/** Returns the settings with each Secret reference replaced by the result of `read`. Errors from `read` propagate. */
export function replaceSecrets(output: LogPipelineOutput, read: (text: SecretText) => unknown): LogPipelineOutput {
  const replace = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(replace);
    if (typeof value !== 'object' || value === null) return value;
    if (isSecretText(value)) return read(value);
    return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, replace(one)]));
  };
  return replace(output) as LogPipelineOutput;
}

function isSecretText(value: object): value is SecretText {
  const { secretKeyRef } = value as Partial<SecretText>;
  return typeof secretKeyRef?.name === 'string' && typeof secretKeyRef.key === 'string';
}

/** Validates a LogPipeline beyond its schema when it is created or updated. Pure. */
import { dirname } from 'node:path';
import type { FieldError } from '../api/definition.ts';
import { type LogPipeline, logSystemNamespace, ownLogSources } from '../api/log-pipelines/types.ts';
import { fieldForbidden, fieldInvalid, fieldNotSupported, fieldRequired, fieldWrong } from '../api/meta/field-error.ts';
import type { KubernetesObject } from '../api/types.ts';
import { isPattern } from './files/file-patterns.ts';
import { outputProblems, outputTypes } from './outputs/check-config.ts';

const where = 'spec.output';

/** `object` must have passed schema validation. */
export function checkPipeline(object: KubernetesObject): FieldError[] {
  const { metadata, spec } = object as unknown as LogPipeline;
  const { output, sources = [], nodeFiles = [] } = spec;
  const isSystem = metadata.namespace === logSystemNamespace;
  const errors: FieldError[] = [];
  for (const [index, source] of sources.entries())
    if (!isSystem && !ownLogSources.includes(source))
      errors.push(
        fieldForbidden(
          `spec.sources[${index}]`,
          `only pipelines in namespace ${logSystemNamespace} may use the source "${source}"`,
        ),
      );
  for (const [index, file] of nodeFiles.entries())
    if (!file.startsWith('/')) errors.push(fieldInvalid(`spec.nodeFiles[${index}]`, file, 'must be an absolute path'));
    else if (isPattern(dirname(file)))
      errors.push(
        fieldInvalid(`spec.nodeFiles[${index}]`, file, 'may contain the wildcards * and ? only in the file name'),
      );
  const found = outputProblems(output);
  if (!found) return [...errors, fieldNotSupported(`${where}.type`, output.type, outputTypes, 'listed')];
  const ofFields = found.fields.map(({ field, found: value, wanted }) =>
    value === undefined
      ? fieldRequired(`${where}.${field}`, `must be ${wanted}`)
      : fieldInvalid(`${where}.${field}`, value, `must be ${wanted}`),
  );
  errors.push(...ofFields);
  for (const problem of found.others) errors.push(fieldWrong(where, problem));
  // Only the system namespace may write files. Otherwise any namespace could make the agent write anywhere on the node,
  // as root.
  if (output.type === 'file' && !isSystem)
    errors.push(
      fieldForbidden(`${where}.type`, `only pipelines in namespace ${logSystemNamespace} may write to files on nodes`),
    );
  return errors;
}

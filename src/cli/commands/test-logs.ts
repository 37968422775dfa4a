/**
 * `trimast logs test -f pipeline.yaml --input sample.log`: shows the events that a LogPipeline would produce from
 * sample lines. Needs no cluster.
 */
import { readFileSync } from 'node:fs';
import { defineCustomKinds } from '../../api/custom-resources/define.ts';
import { logPipelineDefinition } from '../../api/log-pipelines/definition.ts';
import type { LogPipeline } from '../../api/log-pipelines/types.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { checkPipeline } from '../../log-agent/check-pipeline.ts';
import { previewEvents } from '../../log-agent/preview.ts';
import { readManifests } from '../api/read-manifests.ts';
import { CliError } from '../cli-error.ts';

/** `input` is a file, or `-` for standard input. */
export async function testLogs(file: string, input: string): Promise<void> {
  const pipeline = readManifests([file]).find(({ kind }) => kind === 'LogPipeline');
  if (!pipeline) throw new CliError(`there is no LogPipeline in ${file}`, { exitCode: 2 });
  const [kind] = defineCustomKinds(logPipelineDefinition, {
    ended: new AbortController().signal,
    check: checkPipeline,
  });
  const errors = kind!.strategy.validateCreate?.(pipeline as unknown as KubernetesObject) ?? [];
  const problems = errors.map(({ field, message }) => `${field}: ${message}`);
  if (problems.length > 0) throw new CliError(`${file}:\n  ${problems.join('\n  ')}`, { exitCode: 2 });
  const lines = readFileSync(input === '-' ? 0 : input);
  try {
    process.stdout.write(previewEvents(pipeline as unknown as LogPipeline, lines));
  } catch (error) {
    throw new CliError(`${file}: ${(error as Error).message}`, { cause: error, exitCode: 2 });
  }
}

import { expect, test } from 'vitest';
import { defineCustomKinds } from '../api/custom-resources/define.ts';
import { logPipelineDefinition } from '../api/log-pipelines/definition.ts';
import type { KubernetesObject } from '../api/types.ts';
import { checkPipeline } from './check-pipeline.ts';

const [kind] = defineCustomKinds(logPipelineDefinition, { ended: new AbortController().signal, check: checkPipeline });
const pipeline = (spec: object, namespace = 'shop') =>
  ({
    apiVersion: 'logs.trimast.io/v1',
    kind: 'LogPipeline',
    metadata: { name: 'a', namespace },
    spec,
  }) as unknown as KubernetesObject;
const problemsOf = (object: KubernetesObject) =>
  (kind!.strategy.validateCreate?.(object) ?? []).map(({ field, message }) => `${field}: ${message}`);
const output = { type: 'forward', servers: ['logs.example:24224'] };
const secret = { secretKeyRef: { name: 'a', key: 'b' } };

test.each<[object, string | undefined]>([
  [{ output }, undefined],
  [{ output, nodeFiles: ['/var/log/*.log'] }, undefined],
  [{ output, nodeFiles: ['/var/*/a.log'] }, 'may contain the wildcards * and ? only in the file name'],
  [{ output: { type: 'elasticsearch', url: 'https://a.example', index: '_logs' } }, 'index must not be empty or begin'],
  [{ output: { type: 'ftp' } }, 'spec.output.type: Unsupported value: "ftp": supported values: "forward", "otlp"'],
  [
    { output: { type: 'forward' } },
    'spec.output.servers: Required value: must be a non-empty list in which each item is HOST:PORT',
  ],
  [{ output: { type: 'forward', servers: ['a'] } }, 'spec.output.servers[0]: Invalid value: "a": must be HOST:PORT'],
  [
    { output: { type: 'loki', url: 'loki' } },
    'spec.output: Invalid value: url must be a valid URL that begins with https:// or http://',
  ],
  [{ output: { ...output, compresion: 'none' } }, 'did you mean compression?'],
  [{ output, rules: [{ discard: { pattern: '(' } }] }, 'spec.rules[0].discard.pattern: Invalid value'],
  [{ output: { type: 'file', path: '/a' } }, 'spec.output.type: Forbidden: only pipelines in namespace kube-system'],
  [{ output: { type: 'forward', servers: [secret], compression: secret, sharedKey: secret } }, undefined],
  [
    { output: { type: 's3', bucket: secret, endpoint: secret, accessKeyId: secret, secretAccessKey: secret } },
    undefined,
  ],
])('validates the pipeline spec %j', (spec, problem) => {
  const problems = problemsOf(pipeline(spec));
  if (problem === undefined) expect(problems).toEqual([]);
  else expect(problems.join()).toContain(problem);
});

test('rejects a size that is not a number', () => {
  const spec = { output: { type: 'file', path: '/a', maxBytes: '10MB' } };
  expect(problemsOf(pipeline(spec, 'kube-system'))).toEqual([
    'spec.output.maxBytes: Invalid value: "10MB": must be a whole number of at least 1',
  ]);
});

test('an invalid pipeline stored by an earlier version can be labelled, but not given another invalid spec', () => {
  const old = pipeline({ output: { type: 'ftp' } });
  const labelled = { ...old, metadata: { ...old.metadata, labels: { a: 'b' } } };
  expect(kind!.strategy.validateUpdate?.(labelled, old)).toEqual([]);
  expect(kind!.strategy.validateUpdate?.(pipeline({ output: { type: 'http' } }), old)).toHaveLength(1);
});

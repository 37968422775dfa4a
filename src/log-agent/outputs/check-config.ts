/**
 * Validates the configuration of each output protocol. Pure, and does not import the outputs, because masters use it to
 * validate a pipeline.
 */
import { replaceSecrets } from '../../api/log-pipelines/secret-texts.ts';
import type { LogPipelineOutput } from '../../api/log-pipelines/types.ts';
import { checkFields, type FieldProblem, fieldProblems } from '../../lib/config/check-fields.ts';
import { ConfigError } from '../../lib/config/config-error.ts';
import type { Field, Fields } from '../../lib/config/fields.ts';
import { type ElasticsearchConfig, elasticsearchFields, indexProblem } from './elasticsearch/config.ts';
import { templateProblem } from './event/template.ts';
import { type FileConfig, fileFields } from './file/config.ts';
import { type ForwardConfig, forwardFields } from './forward/config.ts';
import { httpProblem } from './http/config.ts';
import { type LokiConfig, labelProblem, lokiFields } from './loki/config.ts';
import { type OtlpConfig, otlpFields } from './otlp/config.ts';
import { type S3Config, s3Fields, s3Problem } from './s3/config.ts';
import { type SyslogConfig, syslogFields } from './syslog/config.ts';

export type OutputConfig =
  | ForwardConfig
  | OtlpConfig
  | LokiConfig
  | ElasticsearchConfig
  | SyslogConfig
  | S3Config
  | FileConfig;

interface Protocol<T extends OutputConfig> {
  readonly fields: Fields;
  /** Checks constraints beyond the field types. The message begins with the field's name. */
  readonly problem: (config: T) => string | undefined;
}

const protocols: { readonly [K in OutputConfig['type']]: Protocol<Extract<OutputConfig, { type: K }>> } = {
  forward: {
    fields: forwardFields,
    problem: ({ tag, username, sharedKey }) =>
      wrongTemplate({ tag }) ??
      (username !== undefined && sharedKey === undefined ? 'username requires sharedKey to be set' : undefined),
  },
  otlp: { fields: otlpFields, problem: httpProblem },
  loki: {
    fields: lokiFields,
    problem: (config) => httpProblem(config) ?? labelProblem(config) ?? wrongTemplate(config.labels ?? {}),
  },
  elasticsearch: {
    fields: elasticsearchFields,
    problem: (config) => httpProblem(config) ?? indexProblem(config) ?? wrongTemplate({ index: config.index }),
  },
  syslog: { fields: syslogFields, problem: () => undefined },
  s3: { fields: s3Fields, problem: s3Problem },
  file: {
    fields: fileFields,
    problem: ({ path }) => (path.startsWith('/') ? undefined : `path must be absolute, but is "${path}"`),
  },
};

export const outputTypes = Object.keys(protocols) as readonly OutputConfig['type'][];

/** The fields of each protocol's configuration, for schemas and documentation tables. */
export const outputFields = Object.fromEntries(
  Object.entries(protocols).map(([type, { fields }]) => [type, fields]),
) as Readonly<Record<OutputConfig['type'], Fields>>;

/** Returns the first problem among the templates, which are keyed by field name. */
function wrongTemplate(templates: Readonly<Record<string, string | undefined>>): string | undefined {
  for (const [name, template = ''] of Object.entries(templates)) {
    const problem = templateProblem(template);
    if (problem) return `${name} ${problem}`;
  }
  return undefined;
}

function protocolOf(type: unknown): Protocol<OutputConfig> | undefined {
  if (typeof type !== 'string' || !Object.hasOwn(protocols, type)) return undefined;
  return protocols[type as OutputConfig['type']] as unknown as Protocol<OutputConfig>;
}

/**
 * `where` is the prefix of error messages.
 *
 * @throws ConfigError
 */
export function checkOutputConfig(config: unknown, where: string): OutputConfig {
  const protocol = protocolOf((config as { type?: unknown } | undefined)?.type);
  if (!protocol) throw new ConfigError(`${where}: type must be one of ${outputTypes.join(', ')}`);
  const unknown: string[] = [];
  const onUnknown = (message: string) => void unknown.push(message);
  const options = { file: where, folder: '/', onUnknown };
  const checked = checkFields(config, protocol.fields, options) as unknown as OutputConfig;
  if (unknown[0]) throw new ConfigError(unknown[0]);
  const problem = protocol.problem(checked);
  if (problem) throw new ConfigError(`${where}: ${problem}`);
  return checked;
}

export interface OutputProblems {
  readonly fields: readonly FieldProblem[];
  /** The messages about unknown fields and about constraints beyond the field types. */
  readonly others: readonly string[];
}

/** Validates an output whose Secret references are still unresolved. Returns undefined for an unknown protocol. */
export function outputProblems(output: LogPipelineOutput): OutputProblems | undefined {
  const protocol = protocolOf(output.type);
  if (!protocol) return undefined;
  const config = Object.fromEntries(
    Object.entries(output).map(([name, value]) => [name, withStandIns(name, value, protocol.fields[name])]),
  );
  const others: string[] = [];
  const onUnknown = (message: string) => void others.push(message.replace(/^: /, ''));
  const fields = fieldProblems(config, protocol.fields, { file: '', folder: '/', onUnknown });
  if (fields.length > 0 || others.length > 0) return { fields, others };
  const problem = protocol.problem(config as unknown as OutputConfig);
  return { fields, others: problem === undefined ? [] : [problem] };
}

/** Replaces Secret references, which are not resolved at validation, with placeholders that suit the field's type. */
function withStandIns(name: string, value: unknown, field: Field | undefined): unknown {
  const one = field?.type === 'list' ? field.of : field;
  let text = { url: 'https://secret', endpoint: 'https://secret', path: '/secret' }[name] ?? 'secret';
  if (one?.type === 'address') text = 'secret:1';
  if (one?.type === 'text') text = one.values?.[0] ?? text;
  return replaceSecrets({ type: '', value }, () => text).value;
}

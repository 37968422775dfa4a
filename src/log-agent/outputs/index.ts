/** Creates the output for each supported protocol. `check-config.ts` validates their settings. */
import type { OutputConfig } from './check-config.ts';
import type { OutputContext } from './context.ts';
import { ElasticsearchOutput } from './elasticsearch/elasticsearch-output.ts';
import { FileOutput } from './file/file-output.ts';
import { ForwardOutput } from './forward/forward-output.ts';
import { LokiOutput } from './loki/loki-output.ts';
import { OtlpOutput } from './otlp/otlp-output.ts';
import type { LogOutput } from './output.ts';
import { S3Output } from './s3/s3-output.ts';
import { SyslogOutput } from './syslog/syslog-output.ts';

export { checkOutputConfig, type OutputConfig, outputFields } from './check-config.ts';
export { addressesOfNodes } from './config/forbidden-addresses.ts';
export type { OutputContext } from './context.ts';
export { type LogOutput, OutputError } from './output.ts';

/** The output connects on its first send. `config` must have passed {@link checkOutputConfig}. */
export function createOutput(config: OutputConfig, context: OutputContext): LogOutput {
  switch (config.type) {
    case 'forward':
      return new ForwardOutput(config, context);
    case 'otlp':
      return new OtlpOutput(config, context);
    case 'loki':
      return new LokiOutput(config, context);
    case 'elasticsearch':
      return new ElasticsearchOutput(config, context);
    case 'syslog':
      return new SyslogOutput(config, context);
    case 's3':
      return new S3Output(config, context);
    case 'file':
      return new FileOutput(config);
  }
}

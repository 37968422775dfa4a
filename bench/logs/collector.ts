/**
 * Runs the OpenTelemetry Collector with a typical node setup: JSON container logs, metadata from file paths, and
 * offsets stored on disk.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * `program` must be a Collector build with all components that the configuration below uses, such as `otelcol-contrib`.
 */
export function startCollector(program: string, folder: string, port: number): ChildProcess {
  const storage = join(folder, 'collector');
  mkdirSync(storage);
  const config = {
    extensions: { file_storage: { directory: storage } },
    receivers: {
      filelog: {
        include: [join(folder, 'pods/*/*/*.log')],
        start_at: 'beginning',
        include_file_path: true,
        include_file_name: false,
        storage: 'file_storage',
        operators: [{ type: 'container' }, { type: 'json_parser' }],
      },
    },
    processors: { batch: {} },
    exporters: { otlp: { endpoint: `127.0.0.1:${port}`, tls: { insecure: true } } },
    service: {
      extensions: ['file_storage'],
      telemetry: { metrics: { level: 'none' }, logs: { level: 'error' } },
      pipelines: { logs: { receivers: ['filelog'], processors: ['batch'], exporters: ['otlp'] } },
    },
  };
  const file = join(folder, 'collector.yaml');
  // JSON is valid YAML.
  writeFileSync(file, JSON.stringify(config));
  return spawn(program, ['--config', `file:${file}`], { stdio: ['ignore', 'ignore', 'inherit'] });
}

/**
 * Starts the configured receiver for logs from other software, such as Fluent Bit, and passes their records to the log
 * pipelines.
 */
import { readFileSync } from 'node:fs';
import type { Logger } from '../../lib/logger.ts';
import { splitHostPort } from '../../lib/outgoing/index.ts';
import { ForwardReceiver, type LogRecord } from '../../log-agent/index.ts';
import type { LogReceiverSettings } from '../config.ts';

export interface LogReceiverOptions {
  readonly node: string;
  readonly take: (records: readonly LogRecord[]) => Promise<void>;
  readonly logger: Logger;
}

/** @throws Error when a file cannot be read or used, or listening on the address fails */
export async function startLogReceiver(
  { listen, sharedKeyFile, tls }: LogReceiverSettings,
  options: LogReceiverOptions,
): Promise<ForwardReceiver> {
  const { host, port } = splitHostPort(listen);
  const read = (file: string) => readFileSync(file, 'utf8');
  const receiver = new ForwardReceiver({
    ...options,
    host,
    port,
    ...(sharedKeyFile !== undefined && { sharedKey: read(sharedKeyFile).trim() }),
    ...(tls && {
      tls: {
        cert: read(tls.certFile),
        key: read(tls.keyFile),
        ca: tls.caFile === undefined ? undefined : read(tls.caFile),
      },
    }),
  });
  await receiver.listen();
  return receiver;
}

/**
 * Ships this master's audit log to LogPipelines. It follows the file through rotations, sends the records to a node,
 * and stores its position on disk.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { FileShipper, type LogRecord } from '../../log-agent/index.ts';
import type { HandOver } from './hand-over.ts';
import { followSource, type WantedSourceOptions } from './wanted-sources.ts';

export interface AuditLogOptions extends WantedSourceOptions {
  readonly master: string;
  readonly file: string;
  readonly dataDir: string;
  readonly handOver: HandOver;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Starts shipping in the background. Records are sent only while a LogPipeline selects the audit log, and until the
 * signal aborts.
 */
export function sendAuditLog(options: AuditLogOptions): void {
  const { master, file, dataDir, handOver, clock, logger, signal } = options;
  const folder = join(dataDir, 'log-events');
  let shipper: FileShipper | undefined;
  let last: Promise<void> = Promise.resolve();
  const begin = (): void => {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    shipper = new FileShipper({
      ...{ name: 'audit', file, positionsFile: join(folder, 'audit.jsonl'), clock, logger },
      read: (line) => auditRecord(line, master),
      send: (records, until) => handOver('audit', records, until),
    });
  };
  const end = async (): Promise<void> => {
    const ending = shipper;
    shipper = undefined;
    await ending?.stop();
  };
  const inTurn = (step: () => void | Promise<void>): void => {
    last = last
      .then(step)
      .catch((error) => logger.warn({ err: error }, 'could not start or stop sending the audit log to LogPipelines'));
  };
  followSource('audit', options, (isWanted) =>
    inTurn(async () => {
      if (signal.aborted) return;
      if (isWanted) return begin();
      await end();
      // Drops the stored position, so that a later pipeline gets only new records.
      rmSync(folder, { recursive: true, force: true });
    }),
  );
  signal.addEventListener('abort', () => inTurn(end), { once: true });
}

/** Converts one line of the audit log to a log record. Returns undefined if the line cannot be parsed. Pure. */
export function auditRecord(line: string, node: string): LogRecord | undefined {
  try {
    const event = JSON.parse(line) as Record<string, string>;
    return {
      source: { kind: 'audit', node, labels: {}, annotations: {} },
      id: `${event.auditID}/${event.stage}`,
      timeNs: BigInt(Date.parse(event.stageTimestamp ?? '') || 0) * 1_000_000n,
      stream: '',
      text: '',
      fields: event,
    };
  } catch {
    return undefined;
  }
}

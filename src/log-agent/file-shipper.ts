/**
 * Ships the lines of one file, and resumes from saved positions across rotations and restarts. For callers that have no
 * LogPipeline.
 */
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { ContainerLog } from './files/container-log.ts';
import { Positions } from './files/positions.ts';
import type { LogRecord } from './record.ts';
import { Shipper } from './shipping/shipper.ts';

/**
 * The limit is high because an audit event may hold a request and its response. A longer line is passed to `read` in
 * pieces.
 */
const maxLineBytes = 8 * 1024 * 1024;

export interface FileShipperOptions {
  readonly name: string;
  readonly file: string;
  readonly positionsFile: string;
  /** Converts a line to a record, or returns undefined to skip it. */
  read(line: string): LogRecord | undefined;
  /** Must resolve only when the records are stored. If it rejects, they are sent again. */
  send(records: readonly LogRecord[], signal: AbortSignal): Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class FileShipper {
  readonly #positions: Positions;
  readonly #shipper: Shipper;

  constructor({ name, file, positionsFile, read, send, clock, logger }: FileShipperOptions) {
    this.#positions = new Positions(positionsFile);
    const positions = this.#positions;
    this.#shipper = new Shipper({
      pipeline: name,
      positions,
      output: { send: (records, _, signal) => send(records, signal), close: async () => undefined },
      onOutcome: (problem) =>
        problem !== undefined && logger.debug({ file, problem }, 'cannot send log lines yet; retrying'),
      onRefused: () => undefined,
      clock,
      logger,
    });
    const log = new ContainerLog({
      ...{ pipeline: name, folder: file, file, name, lines: undefined, sinceMs: 0, positions, clock },
      maxEventBytes: maxLineBytes,
      transformOf: () => (event) => read(event.text),
    });
    this.#shipper.add(name, log);
  }

  async stop(): Promise<void> {
    await this.#shipper.stop();
    this.#positions.close();
  }
}

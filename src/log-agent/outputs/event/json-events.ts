/**
 * Encodes events as JSON lines, in the form described in `event-form.ts`. The part shared by a source's events is
 * encoded once.
 */
import type { LogRecord, LogSource } from '../../record.ts';
import { encodeSafely } from './encode-safely.ts';
import { idField, ownFields, sourceForm } from './event-form.ts';
import { Timestamps } from './timestamps.ts';

export class JsonEvents {
  readonly #sources = new WeakMap<LogSource, string>();
  readonly #timestamps = new Timestamps();
  readonly #sourceForm: typeof sourceForm;

  constructor(form = sourceForm) {
    this.#sourceForm = form;
  }

  /** Encodes one event, without a trailing newline. */
  of(record: LogRecord): string {
    const { source, stream, text, timeNs } = record;
    const message = text === '' ? '' : `,"message":${JSON.stringify(text)}`;
    const from = stream === '' ? '' : `,"stream":"${stream}"`;
    const own = JSON.stringify(ownFields(record));
    const rest = own === '{}' ? '}' : `,${own.slice(1)}`;
    const head = `{"@timestamp":"${this.#timestamps.of(timeNs)}"${message}${from}`;
    return `${head},"${idField}":${JSON.stringify(record.id)},${this.#sourcePart(source)}${rest}`;
  }

  lines(records: readonly LogRecord[]): Buffer {
    return encodeSafely(records, (some) => {
      let all = '';
      for (const record of some) all += `${this.of(record)}\n`;
      return Buffer.from(all);
    });
  }

  #sourcePart(source: LogSource): string {
    let part = this.#sources.get(source);
    if (part === undefined) {
      part = JSON.stringify(this.#sourceForm(source)).slice(1, -1);
      this.#sources.set(source, part);
    }
    return part;
  }
}

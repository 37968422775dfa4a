/** Pushes batches to Loki. Loki deduplicates identical entries of a stream, so a batch can be resent safely. */
import type { LogRecord } from '../../record.ts';
import type { OutputContext } from '../context.ts';
import { encodeSafely } from '../event/encode-safely.ts';
import { asText } from '../event/event-form.ts';
import { urlWith } from '../http/config.ts';
import { HttpSender, isSuccess } from '../http/http-sender.ts';
import { type LogOutput, OutputError } from '../output.ts';
import { sendInParts, TooLargeError } from '../send-in-parts.ts';
import { type LokiConfig, lokiDefaults } from './config.ts';
import { StreamsEncoder } from './encode-streams.ts';
import { isAboutEvents, knownRefusedCount } from './refused-count.ts';

/** Matches the body of a successful response. Loki sends no body; compatible receivers may send `ok` or `{}`. */
const confirmation = /^(?:|ok|\{\})$/i;

export class LokiOutput implements LogOutput {
  readonly #sender: HttpSender;
  readonly #encoder: StreamsEncoder;
  readonly #maxBytes: number;
  /** Cleared when Loki rejects structured metadata, as it does with an old schema. */
  #hasMetadata = true;

  constructor(config: LokiConfig, context: OutputContext) {
    const { tenant, labels = lokiDefaults.labels, maxRequestBytes = lokiDefaults.maxRequestBytes } = config;
    const headers = { ...config.headers, ...(tenant !== undefined && { 'x-scope-orgid': tenant }) };
    const url = urlWith(config.url, '/loki/api/v1/push');
    this.#sender = new HttpSender('loki', { ...config, headers }, url, context);
    this.#encoder = new StreamsEncoder(labels);
    this.#maxBytes = maxRequestBytes;
  }

  send(records: readonly LogRecord[], _batchId: string, signal: AbortSignal): Promise<void> {
    return sendInParts(records, (part) => this.#push(part, signal));
  }

  async close(): Promise<void> {
    this.#sender.close();
  }

  async #push(part: readonly LogRecord[], signal: AbortSignal): Promise<void> {
    const hasMetadata = this.#hasMetadata;
    const body = encodeSafely(part, (records) => this.#encoder.encode(records, hasMetadata));
    if (body.length > this.#maxBytes && part.length > 1)
      throw new TooLargeError(`${this.#sender.receiver}: a request of ${body.length} bytes exceeds maxRequestBytes`);
    const answer = await this.#sender.post(body, 'application/json', signal);
    const said = answer.body.toString();
    if (isSuccess(answer) && confirmation.test(said.trim())) return;
    if (answer.status !== 400) throw this.#sender.refusal(answer);
    if (hasMetadata && /structured metadata, but this feature is disallowed/.test(said)) {
      this.#hasMetadata = false;
      return this.#push(part, signal);
    }
    if (!isAboutEvents(said)) throw this.#sender.refusal(answer);
    // Retry with the fields in the line, whose size limit is separate from the limits of structured metadata.
    if (part.length === 1 && /structured metadata/.test(said) && Object.keys(part[0]!.fields).length > 0)
      return this.#push(part.map(asText), signal);
    const refusal = this.#sender.refusal(answer, true);
    const refusedCount = knownRefusedCount(said, part);
    if (refusedCount === undefined) throw refusal;
    throw new OutputError(refusal.summary, { isTemporary: false, refusedCount, reply: refusal.reply });
  }
}

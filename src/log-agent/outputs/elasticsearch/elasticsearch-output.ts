/**
 * Writes batches through the bulk API. Each event is created with its own ID, so an event that the index already holds
 * gets status 409, which counts as success. Data streams accept only such `create` operations.
 */
import { createHash } from 'node:crypto';
import type { LogRecord, LogSource } from '../../record.ts';
import type { OutputContext } from '../context.ts';
import { encodeSafely } from '../event/encode-safely.ts';
import { asText, sourceForm } from '../event/event-form.ts';
import { JsonEvents } from '../event/json-events.ts';
import { SourceTemplate } from '../event/template.ts';
import { HttpSender } from '../http/http-sender.ts';
import type { LogOutput } from '../output.ts';
import { sendInParts, TooLargeError } from '../send-in-parts.ts';
import { errorOf, type FailedItem, failedItems } from './bulk-answer.ts';
import { type ElasticsearchConfig, elasticsearchDefaults } from './config.ts';

const longestIdBytes = 512;
/** Limits the response to these fields, because a full response can be as large as the request. */
const wanted = 'errors,items.create.status,items.create.error.type,items.create.error.reason';

export class ElasticsearchOutput implements LogOutput {
  readonly #sender: HttpSender;
  readonly #events = new JsonEvents(undottedForm);
  readonly #index: SourceTemplate;
  readonly #maxBytes: number;

  constructor(config: ElasticsearchConfig, context: OutputContext) {
    const { apiKey, index = elasticsearchDefaults.index } = config;
    const headers = { ...config.headers, ...(apiKey !== undefined && { authorization: `ApiKey ${apiKey}` }) };
    const url = new URL(config.url);
    url.pathname = `${url.pathname.replace(/\/+$/, '')}/_bulk`;
    url.searchParams.set('filter_path', wanted);
    this.#sender = new HttpSender('elasticsearch', { ...config, headers }, url, context);
    this.#index = new SourceTemplate(index, indexName);
    this.#maxBytes = config.maxRequestBytes ?? elasticsearchDefaults.maxRequestBytes;
  }

  send(records: readonly LogRecord[], _batchId: string, signal: AbortSignal): Promise<void> {
    return sendInParts(records, async (part) => {
      let failed = await this.#create(part, signal);
      // Resend permanently rejected events with their fields as text. Programs that share an index may disagree about
      // field types, and text avoids such conflicts.
      const mayFitAsText = ({ place, isPermanent }: FailedItem) =>
        isPermanent && Object.keys(part[place]!.fields).length > 0;
      const places = failed.filter(mayFitAsText).map(({ place }) => place);
      if (places.length > 0) {
        const still = await this.#create(
          places.map((place) => asText(part[place]!)),
          signal,
        );
        failed = [
          ...failed.filter((item) => !mayFitAsText(item)),
          ...still.map((item) => ({ ...item, place: places[item.place]! })),
        ];
      }
      if (failed.length > 0) throw errorOf(failed, this.#sender.receiver, part.length);
    });
  }

  async #create(records: readonly LogRecord[], signal: AbortSignal): Promise<FailedItem[]> {
    const body = encodeSafely(records, (some) => this.#encode(some));
    const { receiver } = this.#sender;
    if (body.length > this.#maxBytes && records.length > 1)
      throw new TooLargeError(`${receiver}: a request of ${body.length} bytes exceeds maxRequestBytes`);
    const answer = await this.#sender.post(body, 'application/x-ndjson', signal);
    if (answer.status !== 200) throw this.#sender.refusal(answer);
    return failedItems(answer.body.toString(), receiver, records.length);
  }

  async close(): Promise<void> {
    this.#sender.close();
  }

  #encode(records: readonly LogRecord[]): Buffer {
    let all = '';
    for (const record of records) {
      const action = `{"create":{"_index":${JSON.stringify(this.#index.of(record.source))},"_id":${documentId(record.id)}}}`;
      all += `${action}\n${this.#events.of(record)}\n`;
    }
    return Buffer.from(all);
  }
}

/** Returns the document ID as a JSON string. An ID that is too long is hashed. */
function documentId(id: string): string {
  const isShort = id.length * 3 <= longestIdBytes || Buffer.byteLength(id) <= longestIdBytes;
  return JSON.stringify(isShort ? id : createHash('sha256').update(id).digest('base64url'));
}

/**
 * Applies Elasticsearch's rules for the case, characters and length of an index name, except the rule for its first
 * character.
 */
function indexName(name: string): string {
  return name
    .toLowerCase()
    .replace(/[\\/*?"<>| ,#:]/g, '_')
    .slice(0, 255);
}

/**
 * Replaces dots in label and annotation keys. Elasticsearch reads dots as nesting, so `app` would conflict with
 * `app.kubernetes.io/name`.
 */
function undottedForm(source: LogSource): ReturnType<typeof sourceForm> {
  const undotted = (values: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(values).map(([name, value]) => [name.replaceAll('.', '_'), value]));
  return sourceForm({ ...source, labels: undotted(source.labels), annotations: undotted(source.annotations) });
}

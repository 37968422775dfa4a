/**
 * The few requests of S3 that backups need, path-style, so that every S3-compatible storage understands them. What is idempotent is tried again
 * a few times; every body is at most one part, held in memory. There is no limit for how long a request takes, only for silence.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { bodyOf, OutgoingClient, retrying } from '../../lib/outgoing/index.ts';
import { encodePath, encodeQuery, sha256Hex, signRequest } from '../../lib/s3/sign.ts';
import { BackupError } from '../backup-error.ts';
import type { S3Settings } from './credentials.ts';
import { elements, escapeXml, text } from './xml.ts';

const retries = { attempts: 4, firstPauseMs: 200, factor: 2 } as const;
/** Putting the parts of a large object together takes minutes, in which not every storage sends whitespace. */
const completionSilenceMs = 10 * 60_000;
const maxAnswerBytes = 16 << 20;
const maxListedObjects = 100_000;
/** Codes within an answer whose status is a success. */
const passingCodes = ['InternalError', 'SlowDown', 'ServiceUnavailable', 'RequestTimeout', 'OperationAborted'];

export interface S3Object {
  readonly key: string;
  readonly bytes: number;
}

interface Call {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly silenceMs?: number;
}

class S3Failure extends BackupError {
  /** The same may go better in a moment. */
  readonly isPassing: boolean;

  constructor(isPassing: boolean, ...rest: ConstructorParameters<typeof BackupError>) {
    super(...rest);
    this.isPassing = isPassing;
  }
}

class S3Denial extends S3Failure {}

/** Whether the storage refused the keys, or refused them this request. */
export const isDenied = (error: unknown): boolean => error instanceof S3Denial;

const isPassing = (error: unknown) => error instanceof S3Failure && error.isPassing;

export class S3Client {
  readonly #settings: S3Settings;
  readonly #bucket: string;
  readonly #client: OutgoingClient;

  constructor(settings: S3Settings, bucket: string) {
    this.#settings = settings;
    this.#bucket = bucket;
    this.#client = new OutgoingClient({ extraCa: settings.extraCa });
  }

  async put(key: string, body: Uint8Array): Promise<void> {
    await this.#ask({ method: 'PUT', key, body, headers: checksum(body) });
  }

  /** When the connection breaks on the way, the rest is asked for. */
  async get(key: string): Promise<AsyncIterable<Uint8Array>> {
    const first = await this.#send({ method: 'GET', key });
    return this.#readOn(key, first);
  }

  async *#readOn(key: string, first: IncomingMessage): AsyncGenerator<Uint8Array> {
    const { etag } = first.headers;
    let bytes = 0;
    for (let answer = first, failures = 0; ; ) {
      try {
        for await (const piece of answer as AsyncIterable<Buffer>) {
          bytes += piece.length;
          failures = 0;
          yield piece;
        }
        return;
      } catch (cause) {
        if (etag === undefined || ++failures === retries.attempts)
          throw new BackupError('unavailable', `S3 GET ${key}: ${(cause as Error).message}`, { cause });
        answer = await this.#send({ method: 'GET', key, headers: { range: `bytes=${bytes}-`, 'if-match': etag } });
        if (answer.statusCode !== 206) throw new BackupError('unavailable', `S3 GET ${key}: no parts can be read`);
      }
    }
  }

  async remove(key: string): Promise<void> {
    await this.#ask({ method: 'DELETE', key });
  }

  async list(prefix: string, delimiter?: string): Promise<S3Object[]> {
    const found: S3Object[] = [];
    let token: string | undefined;
    do {
      const query = {
        'list-type': '2',
        prefix,
        ...(delimiter && { delimiter }),
        ...(token && { 'continuation-token': token }),
      };
      const xml = (await this.#ask({ method: 'GET', query })).text;
      for (const item of elements(xml, 'Contents')) {
        found.push({ key: text(item, 'Key') ?? '', bytes: Number(text(item, 'Size') ?? 0) });
      }
      token = text(xml, 'IsTruncated') === 'true' ? text(xml, 'NextContinuationToken') : undefined;
      if (found.length > maxListedObjects)
        throw new BackupError(
          'unavailable',
          `more than ${maxListedObjects} objects below ${prefix}: use a prefix of its own`,
        );
    } while (token !== undefined);
    return found;
  }

  /** The object appears when all parts are there; a failure aborts the upload. Parts are at least 5 MiB, and of one size, but for the last. */
  async putParts(key: string, parts: AsyncIterable<Uint8Array>): Promise<void> {
    const uploadId = text((await this.#ask({ method: 'POST', key, query: { uploads: '' } })).text, 'UploadId');
    if (!uploadId) throw new BackupError('unavailable', `S3 did not begin the upload of ${key}`);
    try {
      const tags: string[] = [];
      let bytes = 0;
      for await (const body of parts) {
        const query = { partNumber: String(tags.length + 1), uploadId };
        const { tag } = await this.#ask({ method: 'PUT', key, query, body, headers: checksum(body) });
        if (!tag) throw new BackupError('unavailable', `S3 gave part ${tags.length + 1} of ${key} no ETag`);
        tags.push(tag);
        bytes += body.length;
      }
      await this.#complete(key, uploadId, tags, bytes);
    } catch (error) {
      await this.#ask({ method: 'DELETE', key, query: { uploadId } }).catch(() => undefined);
      throw error;
    }
  }

  async #complete(key: string, uploadId: string, tags: readonly string[], bytes: number): Promise<void> {
    const list = tags.map((tag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${escapeXml(tag)}</ETag></Part>`);
    const body = Buffer.from(`<CompleteMultipartUpload>${list.join('')}</CompleteMultipartUpload>`);
    const call: Call = { method: 'POST', key, query: { uploadId }, body, silenceMs: completionSilenceMs };
    try {
      await this.#ask(call);
    } catch (error) {
      // Asked again after an answer that was lost: the upload is over because the object is there.
      const isGone = error instanceof BackupError && error.code === 'not-found';
      if (!isGone || !(await this.list(key)).some((object) => object.key === key && object.bytes === bytes))
        throw error;
    }
  }

  /** For a short answer. A failure may come in one that begins as a success. */
  #ask(call: Call): Promise<{ readonly text: string; readonly tag: string | undefined }> {
    return retrying({ ...retries, isPassing }, async () => {
      const answer = await this.#once(call);
      const xml = await bodyOf(answer, maxAnswerBytes).then(String, (cause: Error) => {
        throw new S3Failure(true, 'unavailable', `${this.#where(call)}: ${cause.message}`, { cause });
      });
      const code = /<Error>/.test(xml) ? (text(xml, 'Code') ?? '') : undefined;
      if (code !== undefined)
        throw new S3Failure(passingCodes.includes(code), 'unavailable', `${this.#where(call)}: ${describe(xml)}`);
      return { text: xml, tag: answer.headers.etag };
    });
  }

  #send(call: Call): Promise<IncomingMessage> {
    return retrying({ ...retries, isPassing }, () => this.#once(call));
  }

  #where({ method, key = '' }: Call): string {
    return `S3 ${method} ${this.#bucket}/${key}`;
  }

  /** @throws S3Failure for anything but a success */
  async #once(call: Call): Promise<IncomingMessage> {
    const { method, key = '', query = {}, body, silenceMs } = call;
    const { endpoint, region, credentials } = this.#settings;
    const path = `/${this.#bucket}${key === '' ? '' : `/${key}`}`;
    const search = encodeQuery(query);
    const url = new URL(`${endpoint}${encodePath(path)}${search === '' ? '' : `?${search}`}`);
    const signable = {
      method,
      host: url.host,
      path,
      query,
      headers: call.headers ?? {},
      bodySha256: sha256Hex(body ?? ''),
    };
    const headers = signRequest(signable, credentials, region, new Date());
    let answer: IncomingMessage;
    let said: string;
    try {
      answer = await this.#client.send({ method, url, headers, body, silenceMs });
      const { statusCode = 0 } = answer;
      if (statusCode >= 200 && statusCode < 300) return answer;
      said = (await bodyOf(answer, maxAnswerBytes)).toString();
    } catch (error) {
      const cause = error as Error;
      throw new S3Failure(true, 'unavailable', `${this.#where(call)}: ${cause.message}`, { cause });
    }
    const status = answer.statusCode ?? 0;
    const code = status === 404 ? 'not-found' : 'unavailable';
    const message = `${this.#where(call)}: ${status} ${describe(said)}`;
    if (status === 401 || status === 403) throw new S3Denial(false, code, message);
    throw new S3Failure(status === 429 || status >= 500, code, message);
  }
}

/** Buckets that keep objects for a time (Object Lock) take none without; the hash that is signed does not count there. */
function checksum(body: Uint8Array): Record<string, string> {
  return { 'content-md5': createHash('md5').update(body).digest('base64') };
}

function describe(xml: string): string {
  const code = text(xml, 'Code');
  return code ? `${code}: ${text(xml, 'Message') ?? ''}` : xml.slice(0, 200);
}

/**
 * The S3 requests that backups need. They are path-style, which every S3-compatible service supports. Requests are
 * retried a few times after transient failures. A request body is at most one part and is held in memory. Requests have
 * an idle timeout, but no overall timeout.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { bodyOf, OutgoingClient, retrying } from '../../lib/outgoing/index.ts';
import { encodePath, encodeQuery, sha256Hex, signRequest } from '../../lib/s3/sign.ts';
import { BackupError } from '../backup-error.ts';
import type { S3Settings } from './credentials.ts';
import { elements, escapeXml, text } from './xml.ts';

const retries = { attempts: 4, firstPauseMs: 200, factor: 2 } as const;
/** Completing a large multipart upload takes minutes, and not every service sends keep-alive whitespace meanwhile. */
const completionSilenceMs = 10 * 60_000;
const maxAnswerBytes = 16 << 20;
const maxListedObjects = 100_000;
/** Transient error codes that S3 may send in a response with a success status. */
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
  /** Whether the failure may be transient, so that the request is retried. */
  readonly isPassing: boolean;

  constructor(isPassing: boolean, ...rest: ConstructorParameters<typeof BackupError>) {
    super(...rest);
    this.isPassing = isPassing;
  }
}

class S3Denial extends S3Failure {}

/** Whether S3 rejected the credentials or denied the request (401 or 403). */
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

  /**
   * Streams an object. If the connection breaks, the download resumes with a range request, provided that the server
   * sent an ETag.
   */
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
        if (answer.statusCode !== 206)
          throw new BackupError(
            'unavailable',
            `S3 GET ${key}: cannot resume the download, because the server ignores range requests`,
          );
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
          `the bucket has more than ${maxListedObjects} objects with the prefix "${prefix}": use a separate prefix for backups`,
        );
    } while (token !== undefined);
    return found;
  }

  /**
   * Runs a multipart upload, and aborts it on failure. The object appears only when all parts are uploaded. All parts
   * but the last must have the same size of at least 5 MiB.
   */
  async putParts(key: string, parts: AsyncIterable<Uint8Array>): Promise<void> {
    const uploadId = text((await this.#ask({ method: 'POST', key, query: { uploads: '' } })).text, 'UploadId');
    if (!uploadId) throw new BackupError('unavailable', `S3 returned no upload ID for the multipart upload of ${key}`);
    try {
      const tags: string[] = [];
      let bytes = 0;
      for await (const body of parts) {
        const query = { partNumber: String(tags.length + 1), uploadId };
        const { tag } = await this.#ask({ method: 'PUT', key, query, body, headers: checksum(body) });
        if (!tag) throw new BackupError('unavailable', `S3 returned no ETag for part ${tags.length + 1} of ${key}`);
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
      // A retry after a lost response finds no upload. That is a success if the object exists with the right size.
      const isGone = error instanceof BackupError && error.code === 'not-found';
      if (!isGone || !(await this.list(key)).some((object) => object.key === key && object.bytes === bytes))
        throw error;
    }
  }

  /** Sends a request with a small response. S3 may report an error in the body of a response with a success status. */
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

/** Buckets with Object Lock require Content-MD5 on uploads. The signed SHA-256 does not satisfy them. */
function checksum(body: Uint8Array): Record<string, string> {
  return { 'content-md5': createHash('md5').update(body).digest('base64') };
}

function describe(xml: string): string {
  const code = text(xml, 'Code');
  return code ? `${code}: ${text(xml, 'Message') ?? ''}` : xml.slice(0, 200);
}

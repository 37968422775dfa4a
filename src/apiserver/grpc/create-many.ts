/**
 * Serves a stream of creates (`CreateMany...`). Each object takes the path of a single create. Objects that arrive
 * together are processed concurrently, and their responses are sent in one write.
 */

import { ApiError } from '../../api/status.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { ProtoWriter } from '../../lib/lean-grpc/index.ts';
import type { Call } from './call.ts';
import { toldOf, writeFailure } from './failure.ts';
import { framesOf, MessageReader, tooLarge } from './frames.ts';

/** The limits on in-flight creates per call. Beyond them, reading from the client pauses. */
const maxInFlight = 256;
const maxInFlightBytes = 8 * 1024 * 1024;

interface Asked {
  readonly bytes: number;
  answer: Uint8Array | undefined;
}

export class CreateMany {
  readonly #call: Call;
  readonly #create: (message: Uint8Array) => Promise<Uint8Array>;
  /** The creates whose responses have not been written yet, in arrival order. */
  readonly #inFlight: Asked[] = [];
  #inFlightBytes = 0;
  #answersWait = false;
  /** True while the client is not reading responses fast enough. */
  #blocked = false;
  /** Set once no more objects are accepted. `error` is absent if the client ended the stream normally. */
  #ended: { readonly error?: ApiError } | undefined;
  readonly #over = Promise.withResolvers<void>();

  /** `create` resolves to the response message. A rejection is sent as that object's failure. */
  constructor(call: Call, create: (message: Uint8Array) => Promise<Uint8Array>) {
    this.#call = call;
    this.#create = create;
  }

  /**
   * Resolves when the client has ended its stream and every object has a response, or when the client has disconnected.
   * `closing` aborts on server shutdown.
   *
   * @throws ApiError if the stream cannot be read or the server shuts down, after the accepted objects have their
   * responses
   */
  async run(closing: AbortSignal): Promise<void> {
    const request = this.#call.body;
    const reader = new MessageReader();
    const onClosing = () =>
      this.#end(new ApiError('ServiceUnavailable', 'this master is shutting down: continue on another master'));
    const guarded = (read: () => void) => {
      try {
        read();
      } catch (error) {
        this.#end(toldOf(error));
      }
    };
    request.on('data', (chunk: Buffer) => {
      // The client may have sent more data before it learned that the call ended.
      if (this.#ended) return;
      guarded(() => {
        for (const message of reader.take(chunk)) this.#begin(message);
      });
    });
    request.once('error', (error) => this.#end(toldOf(error)));
    request.once('end', () =>
      guarded(() => {
        reader.end();
        this.#end();
      }),
    );
    this.#call.onOver(() => this.#over.resolve());
    closing.addEventListener('abort', onClosing, { once: true });
    if (closing.aborted) onClosing();
    this.#call.begin();
    try {
      await this.#over.promise;
    } finally {
      closing.removeEventListener('abort', onClosing);
    }
  }

  #begin(message: Buffer | undefined): void {
    const asked: Asked = { bytes: message?.length ?? 0, answer: undefined };
    this.#inFlight.push(asked);
    this.#inFlightBytes += asked.bytes;
    const answer = (bytes: Uint8Array) => {
      asked.answer = bytes;
      if (this.#inFlight[0] === asked) this.#answerSoon();
    };
    if (message) this.#create(message).then(answer, (error: unknown) => answer(notCreated(toldOf(error))));
    else answer(notCreated(tooLarge()));
    if (this.#isFull) this.#call.body.pause();
  }

  get #isFull(): boolean {
    return this.#blocked || this.#inFlight.length >= maxInFlight || this.#inFlightBytes >= maxInFlightBytes;
  }

  #end(error?: ApiError): void {
    this.#ended ??= error ? { error } : {};
    this.#finish();
  }

  #finish(): void {
    if (!this.#ended || this.#inFlight.length > 0 || this.#blocked) return;
    if (this.#ended.error) this.#over.reject(this.#ended.error);
    else this.#over.resolve();
  }

  /** Defers the write, to batch the responses that become ready in the same event loop turn. */
  #answerSoon(): void {
    if (this.#answersWait || this.#blocked) return;
    this.#answersWait = true;
    setImmediate(() => this.#answer());
  }

  #answer(): void {
    this.#answersWait = false;
    const answers: Uint8Array[] = [];
    for (let first = this.#inFlight[0]; first?.answer; first = this.#inFlight[0]) {
      answers.push(first.answer);
      this.#inFlightBytes -= first.bytes;
      this.#inFlight.shift();
    }
    const taken = answers.length > 0 ? this.#call.writeFrames(framesOf(answers)) : undefined;
    if (taken) {
      this.#blocked = true;
      void taken.then(() => {
        this.#blocked = false;
        this.#answer();
      });
    } else if (!this.#isFull) this.#call.body.resume();
    this.#finish();
  }
}

const writer = new ProtoWriter();

/** Encodes a `trimast.call.v1.Created` message. */
export function createdOf({ metadata = {} }: KubernetesObject, warnings: Iterable<string>): Uint8Array {
  writer.begin();
  writer.text(1, metadata.name ?? '');
  writer.text(2, metadata.namespace ?? '');
  writer.text(3, metadata.uid ?? '');
  writer.text(4, metadata.resourceVersion ?? '');
  for (const warning of warnings) writer.explicitText(5, warning);
  return Buffer.from(writer.finish());
}

function notCreated(error: ApiError): Uint8Array {
  writer.begin();
  writeFailure(writer, 6, error);
  return Buffer.from(writer.finish());
}

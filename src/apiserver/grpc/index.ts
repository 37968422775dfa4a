/**
 * Typed gRPC on the API server's port, with methods for the verbs of the built-in kinds (`proto/trimast/api`). These
 * methods go through the same authorization, fairness, auditing and admission as the equivalent REST requests. The
 * standard reflection and health services are served too.
 */
import { setMaxListeners } from 'node:events';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import { fromBinary } from '@bufbuild/protobuf';
import { decodeProtobuf } from '../../api/codec/protobuf/decode.ts';
import { encodeMessage } from '../../api/codec/protobuf/encode.ts';
import type { ResourceDefinition } from '../../api/definition.ts';
import { builtInSchemas } from '../../api/schema/schema.ts';
import { ApiError, type Status } from '../../api/status.ts';
import { WatchRequestSchema } from '../../gen/trimast/call/v1/call_pb.ts';
import type { RequestHandler } from '../http/request-handler.ts';
import { Warnings } from '../http/warnings.ts';
import type { ResourceApi } from '../resource-api.ts';
import type { HttpRequest, HttpResponse } from '../streaming-types.ts';
import { Call, contentType } from './call.ts';
import { changeFrames } from './changes.ts';
import { CreateMany, createdOf } from './create-many.ts';
import { toldOf } from './failure.ts';
import { readMessage } from './frames.ts';
import { listMessages } from './list-pages.ts';
import { type Method, methodsOf } from './methods.ts';
import { continueOf, message, withoutEnvelope } from './objects.ts';
import { askingOf, carryOutOne, isOfOneObject } from './one-object.ts';
import { forwardPort } from './port.ts';
import { runProcess } from './process.ts';
import {
  type AnswerReader,
  RestAnswer,
  RestRequest,
  type RestRequestOptions,
  StreamedAnswer,
} from './rest-exchange.ts';
import { checkHeaders, protobufType, restForm } from './rest-form.ts';
import { StandardServices } from './standard-services.ts';
import type { Upgrade } from './upgraded.ts';

const nothing = new Uint8Array();
const maxDelayMs = 1_000;

export interface GrpcCallsOptions {
  readonly api: ResourceApi;
  /** The REST API. */
  readonly requests: Pick<RequestHandler, 'serve' | 'upgrade' | 'perform'>;
  /** Returns the result of `/readyz`. */
  readonly isReady: () => Promise<boolean>;
  /** Is aborted when this server shuts down. */
  readonly closing: AbortSignal;
}

export class GrpcCalls {
  readonly #options: GrpcCallsOptions;
  /** The methods by path, built on the first call. */
  #methods: ReadonlyMap<string, Method> | undefined;
  readonly #standard: StandardServices;

  constructor(options: GrpcCallsOptions) {
    this.#options = options;
    // Lifts the listener limit, because every open stream listens to this signal.
    setMaxListeners(0, options.closing);
    this.#standard = new StandardServices({
      definitions: () => this.#definitions,
      isReady: options.isReady,
      authorize: async (call, url) => {
        const answer = await this.#answerOf(
          call,
          { method: 'GET', url, accept: protobufType },
          { chunk: () => undefined },
        );
        if (answer.statusCode === 401 || answer.statusCode === 403) throw failureOf(answer.failure);
      },
    });
  }

  /** The built-in kinds. Custom resources are excluded, because they have no protobuf messages. */
  get #definitions(): readonly ResourceDefinition[] {
    return this.#options.api.registry.definitions.filter(({ custom }) => !custom);
  }

  static isCall(request: HttpRequest): request is Http2ServerRequest {
    return request.httpVersionMajor === 2 && (request.headers['content-type'] ?? '').startsWith(contentType);
  }

  /** Serves one gRPC call. Never rejects: errors are sent to the client as the call's status. */
  async answer(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    const call = new Call(request, response);
    const upgrade: Upgrade = (...connection) => this.#options.requests.upgrade(...connection);
    try {
      const method = this.#method(request.url);
      const standard = method ? undefined : this.#standard.find(request.url);
      if (method) checkHeaders(method, call.headers);
      if (standard) await standard(call);
      else if (!method) throw new ApiError('MethodNotAllowed', `unknown gRPC method ${request.url}`);
      else if (method.verb === 'process') await runProcess(method, call, upgrade);
      else if (method.verb === 'port') await forwardPort(method, call, upgrade);
      else if (method.verb === 'create-many') await this.#createMany(method, call);
      else if (isOfOneObject(method)) call.reply(await this.#one(method, await readMessage(call.body), call));
      else await this.#carryOut(method, await readMessage(call.body), call);
      call.end();
    } catch (error) {
      call.fail(toldOf(error));
    }
  }

  #method(path: string): Method | undefined {
    this.#methods ??= new Map(this.#definitions.flatMap(methodsOf).map((method) => [method.path, method]));
    return this.#methods.get(path);
  }

  async #one(method: Method, message: Buffer, call: Call): Promise<Uint8Array> {
    const { api, requests } = this.#options;
    const warnings = new Warnings();
    const warn = (text: string) => warnings.add(text);
    const { schema } = method.definition;
    try {
      return await carryOutOne(api, requests, method, message, askingOf(call), warn, (object) =>
        encodeMessage(schema, object),
      );
    } finally {
      const said = warnings.headers();
      if (said.length > 0) call.warn(said);
    }
  }

  #createMany(method: Method, call: Call): Promise<void> {
    const { api, requests, closing } = this.#options;
    const asking = askingOf(call);
    // Every in-flight create listens to this signal.
    setMaxListeners(0, asking.signal);
    const create = (message: Uint8Array) => {
      const warnings = new Set<string>();
      const warn = (text: string) => void warnings.add(text);
      return carryOutOne(api, requests, method, message, asking, warn, (object) => createdOf(object, warnings));
    };
    return new CreateMany(call, create).run(closing);
  }

  async #carryOut(method: Method, request: Buffer, call: Call): Promise<void> {
    const headers = call.headers;
    switch (method.verb) {
      case 'list': {
        let page: string | undefined;
        do {
          const list = withoutEnvelope(await this.#whole(call, restForm(method, request, headers, page)));
          for (const part of listMessages(list)) await call.write(part);
          page = continueOf(list);
        } while (page && !call.isOver);
        return;
      }
      case 'watch': {
        const delayMs = Math.min(fromBinary(WatchRequestSchema, request).maxDelayMs, maxDelayMs);
        await this.#ask(call, restForm(method, request), {
          begun: () => call.begin(),
          watch: { maxDelayMs: delayMs, encode: changeFrames },
          chunk: (bytes) => call.writeFrames(bytes),
        });
        // Masters end long watches, so that watchers rebalance after a master restarts.
        throw new ApiError('ServiceUnavailable', 'the watch has ended: resume from the last resource_version');
      }
      case 'log':
        return this.#ask(
          call,
          restForm(method, request),
          { begun: () => call.begin(), chunk: (bytes) => call.write(message(1, bytes)) },
          true,
        );
      case 'delete':
      case 'act':
        await this.#whole(call, restForm(method, request, headers));
        return call.write(nothing);
      default:
        return call.write(withoutEnvelope(await this.#whole(call, restForm(method, request, headers))));
    }
  }

  async #whole(call: Call, rest: RestRequestOptions): Promise<Buffer> {
    const chunks: Buffer[] = [];
    await this.#ask(call, rest, { chunk: (bytes) => void chunks.push(bytes) });
    return Buffer.concat(chunks);
  }

  /**
   * Resolves when the whole response has been consumed.
   *
   * @throws ApiError
   */
  async #ask(call: Call, rest: RestRequestOptions, reader: AnswerReader, isStream?: boolean): Promise<void> {
    const answer = await this.#answerOf(call, rest, reader, isStream);
    if (answer.isFailure) throw failureOf(answer.failure);
  }

  /** Like `#ask`, but returns a failed response instead of throwing. */
  async #answerOf(call: Call, rest: RestRequestOptions, reader: AnswerReader, isStream = false): Promise<RestAnswer> {
    const answer = new RestAnswer(reader);
    const response = isStream ? new StreamedAnswer(answer) : answer;
    const giveUp = () => void answer.destroy();
    call.onOver(giveUp);
    await this.#serve(call, rest, response);
    await answer.whole();
    call.offOver(giveUp);
    call.warn(answer.getHeader('warning'));
    return answer;
  }

  #serve(call: Call, rest: RestRequestOptions, answer: RestAnswer | StreamedAnswer): Promise<void> {
    const request = new RestRequest(call.request, rest) as unknown as HttpRequest;
    return this.#options.requests.serve(request, answer as unknown as HttpResponse);
  }
}

/**
 * Decodes the Status of a failed response, which is protobuf or JSON. Log requests, for example, accept any type and
 * get JSON.
 */
function failureOf(body: Buffer | Uint8Array): ApiError {
  const isJson = body[0] === '{'.charCodeAt(0);
  const status = isJson ? JSON.parse(Buffer.from(body).toString()) : decodeProtobuf(builtInSchemas(), body);
  return ApiError.fromStatus(status as Status);
}

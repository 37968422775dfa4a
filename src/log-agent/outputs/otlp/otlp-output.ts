/**
 * Sends batches by OTLP, over gRPC or HTTP. Events are dropped only when the receiver rejects them in a partial
 * success, reports the request as invalid, or refuses a single event as too large. This retries more than the
 * specification requires, so that an unknown failure loses nothing.
 */
import type { ExportLogsServiceResponse } from '../../../gen/opentelemetry/proto/collector/logs/v1/logs_service_pb.ts';
import { grpcStatus } from '../../../lib/lean-grpc/index.ts';
import type { LogRecord } from '../../record.ts';
import { trustOf } from '../config/tls.ts';
import type { OutputContext } from '../context.ts';
import { encodeSafely } from '../event/encode-safely.ts';
import { headersOf, urlWith, userAgent } from '../http/config.ts';
import { HttpSender, isSuccess } from '../http/http-sender.ts';
import { type LogOutput, OutputError } from '../output.ts';
import { InvalidEventsError, sendInParts, TooLargeError } from '../send-in-parts.ts';
import { unreachable } from '../unreachable.ts';
import { defaultMaxRequestBytes, type OtlpConfig } from './config.ts';
import { LogsEncoder } from './encode-logs.ts';
import { GrpcSender } from './grpc-sender.ts';
import { messageOf } from './grpc-status.ts';
import { readResponse } from './read-response.ts';

const exportPath = '/opentelemetry.proto.collector.logs.v1.LogsService/Export';
const misconfiguredPauseMs = 30_000;

/** Sends one request. @throws OutputError */
type Send = (request: Buffer, signal: AbortSignal) => Promise<ExportLogsServiceResponse>;

export class OtlpOutput implements LogOutput {
  readonly #encoder = new LogsEncoder();
  readonly #maxBytes: number;
  readonly #send: Send;
  readonly #close: () => void;
  readonly #receiver: string;

  constructor(config: OtlpConfig, context: OutputContext) {
    this.#maxBytes = config.maxRequestBytes ?? defaultMaxRequestBytes;
    this.#receiver = `otlp ${new URL(config.url).origin}`;
    if (config.protocol === 'http') {
      const sender = new HttpSender('otlp', config, urlWith(config.url, '/v1/logs'), context);
      this.#send = (request, signal) => sendByHttp(sender, request, signal);
      this.#close = () => sender.close();
    } else {
      const sender = grpcSenderOf(config, context);
      this.#send = (request, signal) => sendByGrpc(sender, this.#receiver, request, signal);
      this.#close = () => sender.close();
    }
  }

  send(records: readonly LogRecord[], _batchId: string, signal: AbortSignal): Promise<void> {
    return sendInParts(records, async (part) => {
      const request = encodeSafely(part, (some) => this.#encoder.encode(some, BigInt(Date.now()) * 1_000_000n));
      if (request.length > this.#maxBytes && part.length > 1)
        throw new TooLargeError(`${this.#receiver}: a request of ${request.length} bytes exceeds maxRequestBytes`);
      const { partialSuccess } = await this.#send(request, signal);
      const refusedCount = Math.min(Number(partialSuccess?.rejectedLogRecords ?? 0), part.length);
      if (refusedCount === 0) return;
      const message = `${this.#receiver} refused ${refusedCount} events`;
      throw new OutputError(message, { isTemporary: false, refusedCount, reply: partialSuccess?.errorMessage });
    });
  }

  async close(): Promise<void> {
    this.#close();
  }
}

async function sendByHttp(
  sender: HttpSender,
  request: Buffer,
  signal: AbortSignal,
): Promise<ExportLogsServiceResponse> {
  const answer = await sender.post(request, 'application/x-protobuf', signal);
  const response = isSuccess(answer) ? readResponse(answer.body, answer.contentType) : undefined;
  if (response) return response;
  const said = { ...answer, body: messageOf(answer.body) };
  const hasRpcStatus = said.body !== answer.body;
  throw sender.refusal(said, answer.status === 400 && hasRpcStatus);
}

function grpcSenderOf(config: OtlpConfig, { reach }: OutputContext): GrpcSender {
  const url = new URL(config.url);
  const isSecure = url.protocol === 'https:';
  const to = {
    ...reach,
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || (isSecure ? 443 : 80)),
    tls: isSecure ? trustOf(config.tls) : undefined,
  };
  return new GrpcSender(url, to, { 'user-agent': userAgent, ...headersOf(config) });
}

async function sendByGrpc(
  sender: GrpcSender,
  receiver: string,
  request: Buffer,
  signal: AbortSignal,
): Promise<ExportLogsServiceResponse> {
  const answer = await sender.call(exportPath, request, signal).catch((error: unknown) => {
    throw unreachable(receiver, error);
  });
  const { code, message, retryDelayMs } = answer;
  if (code === grpcStatus.ok) {
    const response = readResponse(answer.body, 'application/x-protobuf');
    if (response) return response;
    throw new OutputError(`${receiver} did not return a valid OTLP export response`, { isTemporary: true });
  }
  const said = `${receiver} responded with the gRPC error ${nameOf(code)}`;
  // Matches the errors of gRPC libraries for a message above their limit, usually 4 MiB.
  const isTooLarge = code === grpcStatus.resourceExhausted && /larger than|exceeds maximum size/.test(message);
  if (isTooLarge || answer.httpStatus === 413) throw new TooLargeError(said, message);
  if (code === grpcStatus.invalidArgument) throw new InvalidEventsError(said, message);
  const { unauthenticated, permissionDenied, unimplemented } = grpcStatus;
  const isMisconfigured = code === unauthenticated || code === permissionDenied || code === unimplemented;
  const pauseMs = retryDelayMs ?? (isMisconfigured ? misconfiguredPauseMs : undefined);
  throw new OutputError(said, {
    isTemporary: true,
    reply: message,
    ...(pauseMs !== undefined && { retryAfterMs: pauseMs }),
  });
}

function nameOf(code: number): string {
  return Object.entries(grpcStatus).find(([, value]) => value === code)?.[0] ?? `status ${code}`;
}

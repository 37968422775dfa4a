/** Tests OTLP against an HTTP receiver and a grpc-js server. The generated protobuf code decodes the requests. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  type ExportLogsServiceRequest,
  ExportLogsServiceRequestSchema,
  ExportLogsServiceResponseSchema,
  LogsService,
} from '../../../gen/opentelemetry/proto/collector/logs/v1/logs_service_pb.ts';
import { addService } from '../../../lib/grpc/service.ts';
import { ProtoWriter } from '../../../lib/lean-grpc/index.ts';
import { ownHost } from '../../../lib/testing/own-host.ts';
import type { LogRecord } from '../../record.ts';
import { HttpReceiver } from '../../testing/http-receiver.ts';
import { sampleRecords, sampleSource } from '../../testing/sample-records.ts';
import type { OtlpConfig } from './config.ts';
import { LogsEncoder } from './encode-logs.ts';
import { OtlpOutput } from './otlp-output.ts';

const { signal } = new AbortController();
const outputs: OtlpOutput[] = [];
afterEach(async () => {
  for (const output of outputs.splice(0)) await output.close();
});

function send(config: Omit<OtlpConfig, 'type'>, records: readonly LogRecord[]): Promise<void> {
  const output = new OtlpOutput({ type: 'otlp', ...config }, { node: 'here' });
  outputs.push(output);
  return output.send(records, 'b', signal);
}

function idsOf(requests: readonly ExportLogsServiceRequest[]): unknown[] {
  const records = requests
    .flatMap(({ resourceLogs }) => resourceLogs)
    .flatMap(({ scopeLogs }) => scopeLogs)
    .flatMap(({ logRecords }) => logRecords);
  return records.map(({ attributes }) => attributes.find(({ key }) => key === 'log.record.uid')?.value?.value.value);
}

const partial = (rejected: number) =>
  create(ExportLogsServiceResponseSchema, {
    partialSuccess: { rejectedLogRecords: BigInt(rejected), errorMessage: 'too old' },
  });

test("encodes time, severity, text, trace and attributes, with the record's source as the resource", () => {
  const fields = {
    level: 'WARN',
    trace_id: 'ab'.repeat(16),
    n: -5,
    share: 0.5,
    ok: false,
    list: ['a', null],
    map: { x: 1 },
  };
  const other = { kind: 'journal', node: 'worker-1', labels: {}, annotations: {} } as const;
  const records = [
    ...sampleRecords(1, { fields }),
    ...sampleRecords(1, { source: other, text: '', stream: '', fields: { msg: 'ä'.repeat(200) } }),
  ];
  const { resourceLogs } = fromBinary(ExportLogsServiceRequestSchema, new LogsEncoder().encode(records, 7n));
  const [first, second] = resourceLogs.map(({ scopeLogs }) => scopeLogs[0]!.logRecords[0]!);
  expect(first).toMatchObject({
    timeUnixNano: records[0]!.timeNs,
    observedTimeUnixNano: 7n,
    severityNumber: 13,
    severityText: 'WARN',
    body: { value: { case: 'stringValue', value: 'GET /cart/0 200 in 12 ms' } },
  });
  expect(Buffer.from(first!.traceId).toString('hex')).toBe(fields.trace_id);
  const values = Object.fromEntries(first!.attributes.map(({ key, value }) => [key, value?.value]));
  expect(values).toMatchObject({
    'log.iostream': { value: 'stdout' },
    'log.record.uid': { value: 'worker-1/web/0/0' },
    n: { case: 'intValue', value: -5n },
    share: { case: 'doubleValue', value: 0.5 },
    ok: { case: 'boolValue', value: false },
    list: { value: { values: [{ value: { value: 'a' } }, { value: {} }] } },
    map: { value: { values: [{ key: 'x', value: { value: { value: 1n } } }] } },
  });
  expect(second!.body?.value.value).toBe('ä'.repeat(200));
  expect(second!.attributes.map(({ key }) => key)).toEqual(['log.record.uid']);
  const resource = Object.fromEntries(
    resourceLogs[0]!.resource!.attributes.map(({ key, value }) => [key, value?.value.value]),
  );
  expect(resource).toMatchObject({
    'service.name': 'web',
    'k8s.namespace.name': sampleSource.namespace,
    'k8s.pod.uid': sampleSource.podUid,
    'k8s.container.restart_count': 0n,
    'k8s.pod.label.app.kubernetes.io/part-of': 'shop',
  });
});

test('uses a non-string msg field as the body', () => {
  const request = new LogsEncoder().encode(sampleRecords(1, { text: '', fields: { msg: 7 } }), 7n);
  const { resourceLogs } = fromBinary(ExportLogsServiceRequestSchema, request);
  expect(resourceLogs[0]!.scopeLogs[0]!.logRecords[0]!.body?.value.value).toBe(7n);
});

describe('over HTTP', () => {
  let receiver: HttpReceiver;
  beforeEach(async () => {
    receiver = await new HttpReceiver().listen();
  });
  afterEach(() => receiver.close());
  const sendHere = (records: readonly LogRecord[], config: Partial<OtlpConfig> = {}) =>
    send({ url: receiver.url, protocol: 'http', ...config }, records);
  const got = () => receiver.received.map(({ body }) => fromBinary(ExportLogsServiceRequestSchema, body));

  test('sends compressed batches to /v1/logs, and splits large batches', async () => {
    const records = sampleRecords(20);
    await sendHere(records, { token: 'secret', maxRequestBytes: 2_000 });
    expect(receiver.received[0]).toMatchObject({
      path: '/v1/logs',
      headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'gzip', authorization: 'Bearer secret' },
    });
    expect(receiver.received.length).toBeGreaterThan(1);
    expect(idsOf(got())).toEqual(records.map(({ id }) => id));
  });

  test.each([
    [
      { status: 429, headers: { 'retry-after': '7' } },
      { isTemporary: true, retryAfterMs: 7_000 },
    ],
    [{ status: 503 }, { isTemporary: true }],
    [{ status: 500 }, { isTemporary: true, refusedCount: 0 }],
    [
      { status: 400, body: '\x08\x03\x12\x08bad data' },
      { isTemporary: false, message: expect.stringMatching(/responded with status 400: bad data/) },
    ],
    [
      { status: 503, body: '\x08\x0e\x12\x0cno room left' },
      { isTemporary: true, message: expect.stringMatching(/responded with status 503: no room left$/) },
    ],
    [{ status: 401 }, { isTemporary: true, retryAfterMs: 30_000 }],
    [{ body: toBinary(ExportLogsServiceResponseSchema, partial(1)) }, { isTemporary: false, refusedCount: 1 }],
  ])('maps the response %j to %j', async (answer, expected) => {
    receiver.usual = () => answer;
    await expect(sendHere(sampleRecords(2))).rejects.toMatchObject(expected);
  });

  test.each([
    { status: 413 },
    // The OpenTelemetry collector's response to a body above its `max_request_body_size`.
    { status: 400, body: 'http: request body too large' },
  ])('halves the batch after the too-large response %j, and retries only the failed records', async (answer) => {
    receiver.answers.push(answer, { status: 200 }, { status: 503 });
    await expect(sendHere(sampleRecords(5))).rejects.toMatchObject({ isTemporary: true, again: [3, 4] });
  });
});

describe('over gRPC', () => {
  const answers: (Partial<grpc.ServiceError> | ReturnType<typeof partial>)[] = [];
  const got: ExportLogsServiceRequest[] = [];
  let server: grpc.Server;
  let url: string;
  beforeEach(async () => {
    got.length = 0;
    answers.length = 0;
    server = new grpc.Server();
    addService(server, LogsService, {
      export: ({ request }, respond) => {
        const answer = answers.shift();
        if (answer && 'code' in answer) respond(answer as grpc.ServiceError);
        else {
          got.push(request);
          respond(null, (answer as ReturnType<typeof partial>) ?? {});
        }
      },
    });
    const bound = Promise.withResolvers<number>();
    server.bindAsync(`${ownHost}:0`, grpc.ServerCredentials.createInsecure(), (error, port) =>
      error ? bound.reject(error) : bound.resolve(port),
    );
    url = `http://${ownHost}:${await bound.promise}`;
  });
  afterEach(() => server.forceShutdown());

  test("splits a batch that exceeds the server's size limit, and delivers all its records in order", async () => {
    const records = sampleRecords(5_000, { text: 'x'.repeat(1_000) });
    await send({ url, maxRequestBytes: 64 << 20 }, records);
    expect(got.length).toBeGreaterThan(1);
    expect(idsOf(got)).toEqual(records.map(({ id }) => id));
  });

  const retryInfo = () => {
    const writer = new ProtoWriter().begin();
    const any = writer.open(3);
    writer.text(1, 'type.googleapis.com/google.rpc.RetryInfo');
    const info = writer.open(2);
    const delay = writer.open(1);
    writer.number(1, 3);
    writer.number(2, 500_000_000);
    for (const start of [delay, info, any]) writer.close(start);
    const metadata = new grpc.Metadata();
    metadata.set('grpc-status-details-bin', Buffer.from(writer.finish()));
    return metadata;
  };

  test.each([
    [
      { code: 14, details: 'bäd %' },
      { isTemporary: true, message: expect.stringMatching(/unavailable: bäd %/) },
    ],
    [
      { code: 8, metadata: retryInfo() },
      { isTemporary: true, retryAfterMs: 3_500 },
    ],
    [
      { code: 8, details: 'quota' },
      { isTemporary: true, refusedCount: 0 },
    ],
    [{ code: 3, details: 'no' }, { isTemporary: false }],
    [
      { code: 16, details: 'who?' },
      { isTemporary: true, retryAfterMs: 30_000 },
    ],
    [partial(2), { isTemporary: false, refusedCount: 2, message: expect.stringMatching(/too old/) }],
  ])('retries or drops the batch as the gRPC response requires (case %#)', async (answer, expected) => {
    answers.push(answer, answer, answer);
    await expect(send({ url }, sampleRecords(2))).rejects.toMatchObject(expected);
  });

  test('after the server has shut down, fails with a temporary error and tries a new connection', async () => {
    const output = new OtlpOutput({ type: 'otlp', url }, { node: 'here' });
    outputs.push(output);
    await output.send(sampleRecords(1), 'a', signal);
    server.forceShutdown();
    await expect(output.send(sampleRecords(1), 'b', signal)).rejects.toMatchObject({ isTemporary: true });
    await expect(output.send(sampleRecords(1), 'b', signal)).rejects.toThrow('the connection was refused');
  });
});

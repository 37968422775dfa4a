import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { LogRecord } from '../../record.ts';
import { HttpReceiver } from '../../testing/http-receiver.ts';
import { sampleRecord, sampleRecords, sampleSource } from '../../testing/sample-records.ts';
import type { LokiConfig } from './config.ts';
import { LokiOutput } from './loki-output.ts';

let receiver: HttpReceiver;
let output: LokiOutput | undefined;
beforeEach(async () => {
  receiver = await new HttpReceiver().listen();
  receiver.usual = () => ({ status: 204 });
});
afterEach(async () => {
  await output?.close();
  receiver.close();
});

function send(records: readonly LogRecord[], config: Partial<LokiConfig> = {}): Promise<void> {
  output = new LokiOutput({ type: 'loki', url: receiver.url, ...config }, { node: 'here' });
  return output.send(records, 'b', new AbortController().signal);
}

const pushed = () => receiver.received.map(({ body }) => JSON.parse(body.toString()).streams);

test('sends events in one stream per namespace, container and node, with everything else as structured metadata', async () => {
  const db = { ...sampleSource, pod: 'db-0', container: 'db', labels: {} };
  const records = [
    sampleRecord(0, { fields: { 'http.status': 200, '2nd': ['x'] } }),
    sampleRecord(1, { source: db, text: '', fields: { level: 'info' } }),
    sampleRecord(2),
  ];
  await send(records, { tenant: 'shop' });
  expect(receiver.received[0]).toMatchObject({
    path: '/loki/api/v1/push',
    headers: { 'x-scope-orgid': 'shop', 'content-type': 'application/json', 'content-encoding': 'gzip' },
  });
  const [[web, other]] = pushed() as [
    [{ stream: object; values: unknown[][] }, { stream: object; values: unknown[][] }],
  ];
  expect(web.stream).toEqual({ namespace: 'shop', container: 'web', node: 'worker-1' });
  expect(web.values.map(([time, line]) => [time, line])).toEqual(
    [records[0]!, records[2]!].map(({ timeNs, text }) => [String(timeNs), text]),
  );
  expect(web.values[0]![2]).toEqual({
    log_record_uid: records[0]!.id,
    stream: 'stdout',
    pod: sampleSource.pod,
    pod_uid: sampleSource.podUid,
    image: sampleSource.image,
    label_app: 'web',
    label_app_kubernetes_io_part_of: 'shop',
    http_status: '200',
    _2nd: '["x"]',
  });
  expect(other.values).toEqual([[String(records[1]!.timeNs), '{"level":"info"}', expect.anything()]]);
});

test("an event's field does not override the metadata of its source", async () => {
  await send([sampleRecord(0, { fields: { pod: 'other', stream: 'x', log_record_uid: 'y', image: 'z' } })]);
  const metadata = receiver.received[0]!.body.toString().match(/"(?:field_)?(?:pod|stream|log_record_uid|image)":"/g);
  expect(metadata?.toSorted()).toEqual(
    ['image', 'log_record_uid', 'pod', 'stream'].flatMap((name) => [`"field_${name}":"`, `"${name}":"`]).toSorted(),
  );
});

test('a lone surrogate in the text or in a field is replaced with U+FFFD', async () => {
  await send([sampleRecord(0, { text: 'cut \ud83d', fields: { user: '\udc00' } })]);
  expect(receiver.received[0]!.body.toString()).not.toMatch(/\\ud/i);
  expect(pushed()[0][0].values[0]).toEqual([
    expect.anything(),
    'cut \ufffd',
    expect.objectContaining({ user: '\ufffd' }),
  ]);
});

test('an empty line is sent as an empty line', async () => {
  await send(sampleRecords(1, { text: '' }));
  expect(pushed()[0][0].values[0][1]).toBe('');
});

test('all lines of a batch above maxRequestBytes arrive in order, with the configured labels', async () => {
  await send(sampleRecords(20), { maxRequestBytes: 2_000, labels: { app: '{labels.app}' } });
  const values = pushed().flatMap(([{ stream, values }]) => {
    expect(stream).toEqual({ app: 'web' });
    return values;
  });
  expect(values.map(([, line]: string[]) => line)).toEqual(sampleRecords(20).map(({ text }) => text));
});

test('falls back to plain lines if Loki rejects structured metadata', async () => {
  const body = 'stream \'{a="b"}\' includes structured metadata, but this feature is disallowed. Please see …';
  receiver.answers.push({ status: 400, body });
  await send(sampleRecords(2));
  await output!.send(sampleRecords(1), 'b', new AbortController().signal);
  expect(pushed().map(([{ values }]) => values[0].length)).toEqual([3, 2, 2]);
});

describe('refusals', () => {
  const ofIngester = (count: number) =>
    `entry with timestamp 2026-12-23 04:26:40 +0000 UTC ignored, reason: 'entry too far behind, …',\nuser 'fake', total ignored: ${count} out of 4 for stream: {a="b"}`;
  // The third of the five events is the first that is recent enough.
  const ofDistributor = `entry for stream '{a="b"}' has timestamp too old: 2026-12-23T04:26:40Z, oldest acceptable timestamp is: 2026-12-23T04:26:42Z`;
  test.each([
    [
      { status: 400, body: ofIngester(1) },
      { isTemporary: false, refusedCount: 1 },
    ],
    [
      { status: 400, body: `${ofIngester(1)}\n${ofIngester(2)}` },
      { isTemporary: false, refusedCount: 3 },
    ],
    [
      { status: 400, body: ofDistributor },
      { isTemporary: false, refusedCount: 2, message: expect.stringMatching(/too old/) },
    ],
    [
      { status: 429, body: 'Ingestion rate limit exceeded' },
      { isTemporary: true, again: [0, 1, 2, 3, 4] },
    ],
    [
      { status: 503, headers: { 'retry-after': '2' } },
      { isTemporary: true, retryAfterMs: 2_000 },
    ],
    [{ status: 401 }, { isTemporary: true }],
  ])('the response %j results in %j', async (answer, expected) => {
    receiver.answers.push(answer);
    const records = sampleRecords(5).map((record, index) => ({
      ...record,
      timeNs: record.timeNs + BigInt(index) * 1_000_000_000n,
    }));
    await expect(send(records)).rejects.toMatchObject(expected);
  });
});

test('counts only the oversized line of a batch as dropped', async () => {
  receiver.answers.push({ status: 400, body: "max entry size '100' bytes exceeded for stream '{}'" });
  const records = [sampleRecord(0), sampleRecord(1, { text: 'x'.repeat(101) })];
  await expect(send(records)).rejects.toMatchObject({ isTemporary: false, refusedCount: 1 });
});

test('an event with too much structured metadata is sent with its fields in the line', async () => {
  const refusal = { status: 400, body: `stream '{a="b"}' has structured metadata too large` };
  receiver.usual = ({ body }) => (body.includes('"big":"') ? refusal : { status: 204 });
  await send([sampleRecord(0), sampleRecord(1, { text: 'wide', fields: { big: 'x' } })]);
  expect(pushed().at(-1)[0].values[0][1]).toBe('wide {"big":"x"}');
});

test('fields whose sanitized names collide keep their values', async () => {
  await send([sampleRecord(0, { fields: { 'a.b': 'dot', a_b: 'underscore' } })]);
  expect(Object.values(pushed()[0][0].values[0][2])).toEqual(expect.arrayContaining(['dot', 'underscore']));
});

/** Tests the output against a fake receiver that stores documents like the bulk API. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { LogRecord } from '../../record.ts';
import { HttpReceiver } from '../../testing/http-receiver.ts';
import { sampleRecord, sampleRecords, sampleSource } from '../../testing/sample-records.ts';
import type { ElasticsearchConfig } from './config.ts';
import { ElasticsearchOutput } from './elasticsearch-output.ts';

let receiver: HttpReceiver;
let output: ElasticsearchOutput;
const documents = new Map<string, { message: string }>();
/** The statuses that the receiver returns for the next items that are not duplicates. */
let statuses: number[] = [];

beforeEach(async () => {
  documents.clear();
  statuses = [];
  receiver = await new HttpReceiver().listen();
  receiver.usual = ({ body }) => {
    const lines = body.toString().split('\n');
    expect(lines.pop()).toBe('');
    const items: object[] = [];
    for (let at = 0; at < lines.length; at += 2) {
      const { _index, _id } = JSON.parse(lines[at]!).create;
      const key = `${_index}/${_id}`;
      const status = documents.has(key) ? 409 : (statuses.shift() ?? 201);
      if (status === 201) documents.set(key, JSON.parse(lines[at + 1]!));
      items.push({
        create: {
          status,
          ...(status !== 201 && {
            error: { type: status === 400 ? 'mapper_parsing_exception' : 'some_exception', reason: 'why' },
          }),
        },
      });
    }
    const errors = items.some((item) => 'error' in (item as { create: object }).create);
    return { body: JSON.stringify({ errors, items }) };
  };
});
afterEach(async () => {
  await output.close();
  receiver.close();
});

function send(records: readonly LogRecord[], config: Partial<ElasticsearchConfig> = {}): Promise<void> {
  output = new ElasticsearchOutput({ type: 'elasticsearch', url: receiver.url, ...config }, { node: 'here' });
  return output.send(records, 'b', new AbortController().signal);
}

test('events are created once, however often they are sent', async () => {
  const records = [...sampleRecords(3), sampleRecord(4, { source: { ...sampleSource, namespace: 'db' } })];
  await send(records, { apiKey: 'key', url: `${receiver.url}/search/` });
  await send(records, { maxRequestBytes: 1_000 });
  expect([...documents.keys()]).toEqual([
    ...records.slice(0, 3).map(({ id }) => `logs-kubernetes-shop/${id}`),
    `logs-kubernetes-db/${records[3]!.id}`,
  ]);
  expect(receiver.received[0]).toMatchObject({
    path: expect.stringMatching(/^\/search\/_bulk\?/),
    headers: { 'content-type': 'application/x-ndjson', authorization: 'ApiKey key' },
  });
  expect(receiver.received.length).toBeGreaterThan(2);
  expect([...documents.values()][0]).toMatchObject({
    message: records[0]!.text,
    kubernetes: { labels: { app: 'web', 'app_kubernetes_io/part-of': 'shop' } },
  });
});

test('an id that is too long is shortened deterministically', async () => {
  await send([sampleRecord(0, { id: 'ä'.repeat(300) })]);
  await send([sampleRecord(0, { id: 'ä'.repeat(300) })]);
  expect([...documents.keys()]).toEqual([expect.stringMatching(/^logs-kubernetes-shop\/[\w-]{43}$/)]);
});

describe('refusals', () => {
  test.each([
    { type: 'index_closed_exception', reason: 'closed' },
    { type: 'illegal_argument_exception', reason: 'this action would add [2] total shards' },
  ])('retries an event after the error %j, which the event did not cause', async (error) => {
    receiver.answers.push({ body: JSON.stringify({ errors: true, items: [{ create: { status: 400, error } }] }) });
    await expect(send(sampleRecords(1))).rejects.toMatchObject({ again: [0], refusedCount: 0 });
  });

  test('events whose fields do not fit the mapping are sent again as text', async () => {
    statuses = [201, 400, 400, 400, 429, 201, 429, 400];
    const records = sampleRecords(5, { text: '', fields: { level: 'info' } });
    await expect(send(records)).rejects.toMatchObject({ again: [2, 4], refusedCount: 1 });
    expect([...documents.values()].map(({ message }) => message)).toEqual([undefined, '{"level":"info"}']);
  });

  test('distinguishes temporary from permanent failures of single events', async () => {
    statuses = [201, 429, 400, 201, 503];
    await expect(send(sampleRecords(5))).rejects.toMatchObject({
      isTemporary: true,
      again: [1, 4],
      refusedCount: 1,
      message: expect.stringMatching(/did not accept 3 of 5 events: 429 some_exception: why/),
    });
    statuses = [400];
    await expect(send([sampleRecord(9)])).rejects.toMatchObject({ isTemporary: false, refusedCount: 1 });
  });

  test.each([
    [{ status: 429 }, { isTemporary: true, again: [0, 1] }],
    [
      { status: 403, body: 'no right' },
      { isTemporary: true, message: expect.stringMatching(/403: no right/) },
    ],
    [
      { status: 200, body: '<html>' },
      { isTemporary: true, message: expect.stringMatching(/check the URL/) },
    ],
    [{ status: 200, body: '{"tagline":"hello"}' }, { isTemporary: true }],
  ])('the response %j to a whole request results in %j', async (answer, expected) => {
    receiver.answers.push(answer);
    await expect(send(sampleRecords(2))).rejects.toMatchObject(expected);
  });

  test('delivers all events of a batch that is at first refused with status 413', async () => {
    receiver.answers.push({ status: 413 }, { status: 413 });
    await send(sampleRecords(4));
    expect(documents.size).toBe(4);
  });
});

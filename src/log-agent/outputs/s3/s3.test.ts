import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { TestS3Server } from '../../../backup/testing/s3-server.ts';
import { sampleRecords } from '../../testing/sample-records.ts';
import { S3Output } from './s3-output.ts';

const { signal } = new AbortController();
const hourMs = 3_600_000;
let server: TestS3Server;
let output: S3Output;
function open(pauseMs: number, path = ''): S3Output {
  const { endpoint, region, credentials } = server;
  const config = { type: 's3', bucket: 'bucket', endpoint: endpoint + path, region, ...credentials } as const;
  return new S3Output(config, { node: 'worker 1' }, pauseMs);
}

beforeEach(async () => {
  server = new TestS3Server();
  await server.listen();
  output = open(0);
});
afterEach(async () => {
  await output.close();
  await server.close();
});

test('a batch is stored as one object, even if it is sent again', async () => {
  const records = sampleRecords(3);
  server.failures = 1;
  await expect(output.send(records, 'a', signal)).rejects.toMatchObject({
    isTemporary: true,
    message: expect.stringMatching(/503: .*SlowDown/),
  });
  await output.send(records, 'a', signal);
  await output.send(records, 'a', signal);
  await output.send(records, 'b', signal);
  const names = [...server.objects.keys()];
  const pattern = /^bucket\/logs\/2026\/12\/23\/04\/worker 1-042640-[\da-f]{16}\.ndjson\.gz$/;
  expect(names).toEqual([expect.stringMatching(pattern), expect.stringMatching(pattern)]);
  const lines = gunzipSync(server.objects.get(names[0]!)!).toString().trim().split('\n');
  expect(lines.map((line) => JSON.parse(line).log_record_uid)).toEqual(records.map(({ id }) => id));
});

test('small batches are spaced by a pause, and large ones are not', async () => {
  output = open(hourMs);
  await output.send(sampleRecords(1), 'a', signal);
  const giveUp = new AbortController();
  const small = output.send(sampleRecords(1), 'b', giveUp.signal);
  await output.send(sampleRecords(600, { text: 'x'.repeat(1_000) }), 'c', signal);
  expect(server.objects.size).toBe(2);
  giveUp.abort();
  await expect(small).rejects.toMatchObject({ isTemporary: true });
  expect(server.objects.size).toBe(2);
});

test('objects are stored below the path of the endpoint URL', async () => {
  output = open(0, '/storage');
  await output.send(sampleRecords(1), 'a', signal);
  expect([...server.objects.keys()]).toEqual([expect.stringMatching(/^storage\/bucket\//)]);
});

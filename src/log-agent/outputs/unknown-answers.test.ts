/** Outputs keep a batch unless the receiver's response is known to be caused by its events. */
import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { ownHost } from '../../lib/testing/own-host.ts';
import { HttpReceiver } from '../testing/http-receiver.ts';
import { sampleRecords } from '../testing/sample-records.ts';
import { ElasticsearchOutput } from './elasticsearch/elasticsearch-output.ts';
import { LokiOutput } from './loki/loki-output.ts';
import { OtlpOutput } from './otlp/otlp-output.ts';

const { signal } = new AbortController();
const context = { node: 'here' };
const kept = { isTemporary: true, refusedCount: 0 };
const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each([
  ['loki', (url: string) => new LokiOutput({ type: 'loki', url }, context)],
  ['otlp', (url: string) => new OtlpOutput({ type: 'otlp', protocol: 'http', url }, context)],
  ['elasticsearch', (url: string) => new ElasticsearchOutput({ type: 'elasticsearch', url }, context)],
])('%s keeps a batch when a proxy responds with its own page and a status other than 413', async (_, create) => {
  const receiver = await new HttpReceiver().listen();
  const output = create(receiver.url);
  onTestFinished(() => output.close().then(() => receiver.close()));
  for (const status of [200, ...range(300, 308), ...range(400, 412), ...range(414, 451), ...range(500, 511)]) {
    receiver.usual = () => ({ status, body: '<html>No required SSL certificate was sent</html>' });
    await expect(output.send(sampleRecords(2), 'b', signal), `status ${status}`).rejects.toMatchObject(kept);
  }
});

function rejectFourWithGzip(stream: ServerHttp2Stream): void {
  const message = gzipSync(Buffer.from([0x0a, 2, 0x08, 4]));
  stream.respond({ 'grpc-encoding': 'gzip' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.concat([Buffer.from([1, 0, 0, 0, message.length]), message]));
}

test.each<[string, (stream: ServerHttp2Stream) => void, object]>([
  ['a redirect', (stream) => stream.respond({ ':status': 302 }, { endStream: true }), kept],
  ['an end after the headers', (stream) => stream.respond({}, { endStream: true }), kept],
  ['a compressed answer', rejectFourWithGzip, { isTemporary: false, refusedCount: 4 }],
])('OTLP over gRPC classifies this response correctly: %s', async (_, answer, expected) => {
  const server = createServer().on('stream', (stream: ServerHttp2Stream) =>
    stream.resume().on('end', () => answer(stream)),
  );
  await once(server.listen(0, ownHost), 'listening');
  const url = `http://${ownHost}:${(server.address() as AddressInfo).port}`;
  const output = new OtlpOutput({ type: 'otlp', url }, context);
  onTestFinished(() => output.close().then(() => void server.close()));
  await expect(output.send(sampleRecords(5), 'b', signal)).rejects.toMatchObject(expected);
});

/** Generates raw bytes: malformed HTTP/1.1, WebSocket and SPDY handshakes, and HTTP/2 frames. */
import type { Prng } from '../../src/lib/prng.ts';
import type { RawCase } from '../types.ts';
import type { World } from '../world.ts';
import { anyString } from './values.ts';

const base64 = (data: string | Buffer) =>
  Buffer.from(data as string, typeof data === 'string' ? 'latin1' : undefined).toString('base64');

export function anyRaw(world: World): RawCase {
  const { prng } = world;
  const as = prng.pick(['admin', 'admin', 'eve', 'none'] as const);
  switch (prng.integer(0, 3)) {
    case 0:
      return { kind: 'raw', as, protocol: 'http/1.1', chunks: [base64(http1(prng))] };
    case 1:
      return { kind: 'raw', as, protocol: 'h2', chunks: http2(prng) };
    default:
      return { kind: 'raw', as, protocol: 'http/1.1', chunks: upgrade(prng) };
  }
}

function http1(prng: Prng): string {
  const method = prng.pick([
    'GET',
    'POST',
    'PATCH',
    'PUT',
    'OPTIONS',
    'CONNECT',
    'TRACE',
    'get',
    'PRI',
    'X'.repeat(100),
    '',
  ]);
  const path = prng.pick([
    '/api/v1/namespaces/default/configmaps',
    '/api/v1/namespaces/default/pods/a/exec?command=ls&stdout=true',
    '/version',
    '//',
    '*',
    'https://x/version',
    '/%00',
    '/\x80\xff',
    `/${'a'.repeat(9000)}`,
    '/a b',
    '',
    'x:443',
  ]);
  const headers = [
    'Host: x',
    'Content-Length: 5',
    'Content-Length: -1',
    'Content-Length: 5\r\nContent-Length: 6',
    'Transfer-Encoding: chunked',
    'Transfer-Encoding: chunked\r\nContent-Length: 3',
    'Transfer-Encoding: gzip, chunked',
    'Expect: 100-continue',
    'Expect: x',
    'Connection: Upgrade\r\nUpgrade: h2c\r\nHTTP2-Settings: AAAA',
    'Connection: upgrade\r\nUpgrade: x',
    'Connection: close',
    'A: b\r\n c',
    'A : b',
    ': x',
    'X: \x00',
    `X: ${'y'.repeat(70_000)}`,
    'Content-Type: application/json',
    'Trailer: x',
    'Authorization: Bearer \xff',
  ];
  const chosen = Array.from({ length: prng.integer(0, 5) }, () => prng.pick(headers));
  const body = prng.pick([
    '',
    '{}',
    '5\r\nhello\r\n0\r\n\r\n',
    'zz\r\n',
    'ffffffffffffffffff\r\n',
    '0\r\nX: y\r\n\r\n',
    '{"a":1}\r\n\r\nGET /version HTTP/1.1\r\nHost: x\r\n\r\n',
  ]);
  const version = prng.pick(['HTTP/1.1', 'HTTP/1.1', 'HTTP/1.0', 'HTTP/2.0', 'HTTP/9', '']);
  return `${method} ${path} ${version}\r\n${chosen.join('\r\n')}${chosen.length > 0 ? '\r\n' : ''}${prng.chance(0.9) ? '\r\n' : ''}${body}`;
}

function upgrade(prng: Prng): string[] {
  const path = prng.pick([
    '/api/v1/namespaces/default/pods/a/exec?command=ls&stdout=true&stdin=true',
    '/api/v1/namespaces/default/pods/a/exec',
    '/api/v1/namespaces/default/pods/a/attach?stdout=1',
    '/api/v1/namespaces/default/pods/a/portforward?ports=80',
    '/api/v1/namespaces/default/pods/a/portforward?ports=x',
    '/api/v1/namespaces/default/pods/a/log?follow=true',
    '/api/v1/namespaces/default/pods?watch=true',
    '/api/v1/namespaces/default/pods/a/proxy/x',
    '/api/v1/namespaces/default/services/a:http/proxy/',
    '/api/v1/namespaces/default/configmaps/a/exec',
    '/api/v1/watch/configmaps?resourceVersion=x',
    '/version',
    '/%zz',
    '//',
  ]);
  const spdy = prng.chance(0.4);
  const lines = [
    `${prng.pick(['GET', 'GET', 'POST', 'DELETE'])} ${path} HTTP/1.1`,
    'Host: x',
    'Connection: Upgrade',
    spdy ? `Upgrade: SPDY/${prng.pick(['3.1', '3', '9'])}` : `Upgrade: ${prng.pick(['websocket', 'WebSocket', 'x'])}`,
  ];
  if (spdy) {
    const stream = prng.pick(['v4.channel.k8s.io', 'v5.channel.k8s.io', 'portforward.k8s.io', 'x', '']);
    lines.push(`X-Stream-Protocol-Version: ${stream}`);
  } else {
    lines.push(`Sec-WebSocket-Key: ${prng.pick(['dGhlIHNhbXBsZSBub25jZQ==', 'x', ''])}`);
    lines.push(`Sec-WebSocket-Version: ${prng.pick(['13', '13', '8', 'x'])}`);
    const protocol = prng.pick([
      'v5.channel.k8s.io',
      'v4.channel.k8s.io',
      'SPDY/3.1+portforward.k8s.io',
      'base64.channel.k8s.io',
      'base64url.bearer.authorization.k8s.io.eA',
      'x',
      '',
    ]);
    if (prng.chance(0.8)) lines.push(`Sec-WebSocket-Protocol: ${protocol}`);
    if (prng.chance(0.1)) lines.push('Sec-WebSocket-Extensions: permessage-deflate; server_max_window_bits=x');
  }
  const frames = Array.from({ length: prng.integer(0, 4) }, () =>
    base64(spdy ? spdyFrame(prng) : webSocketFrame(prng)),
  );
  return [base64(`${lines.join('\r\n')}\r\n\r\n`), ...frames];
}

function randomBytes(prng: Prng, max: number): Buffer {
  return Buffer.from(Array.from({ length: prng.integer(0, max) }, () => prng.integer(0, 255)));
}

function webSocketFrame(prng: Prng): Buffer {
  const first = prng.pick([0x81, 0x82, 0x80, 0x01, 0x88, 0x89, 0x8a, 0xf1, 0x83, 0x8f]);
  const payload = randomBytes(prng, 20);
  const length = prng.pick([payload.length, payload.length, 126, 127]);
  const masked = prng.chance(0.8) ? 0x80 : 0;
  return Buffer.concat([Buffer.from([first, masked | length]), Buffer.from(masked ? [0, 0, 0, 0] : []), payload]);
}

function spdyFrame(prng: Prng): Buffer {
  const payload = randomBytes(prng, 30);
  const head = Buffer.alloc(8);
  if (prng.chance(0.8)) {
    head.writeUInt16BE(0x8000 | prng.pick([3, 3, 3, 2]), 0);
    head.writeUInt16BE(prng.pick([1, 2, 3, 4, 6, 7, 8, 9, 200]), 2);
  } else head.writeUInt32BE(prng.pick([0, 1, 3, 0x7fffffff]), 0);
  head.writeUInt32BE(
    (prng.pick([0, 1, 2]) * 0x1000000 + prng.pick([payload.length, payload.length, 0, 0xffffff])) >>> 0,
    4,
  );
  return Buffer.concat([head, payload]);
}

const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

function http2(prng: Prng): string[] {
  const frames = [frame(4, 0, 0, prng.chance(0.8) ? Buffer.alloc(0) : randomBytes(prng, 12))];
  for (let i = prng.integer(1, 8); i > 0; i--) frames.push(anyFrame(prng));
  const begin = prng.chance(0.95) ? preface : anyString(prng);
  return [base64(Buffer.concat([Buffer.from(begin), ...frames]))];
}

function frame(type: number, flags: number, stream: number, payload: Buffer, length = payload.length): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream >>> 0, 5);
  return Buffer.concat([head, payload]);
}

/** Generates a header block of HPACK literals, sometimes with missing or invalid fields. */
function headersBlock(prng: Prng): Buffer {
  const literal = (name: string, value: string) =>
    Buffer.concat([Buffer.from([0, name.length]), Buffer.from(name), Buffer.from([value.length]), Buffer.from(value)]);
  const fields = [
    literal(':method', prng.pick(['GET', 'POST', '', 'CONNECT', 'X'])),
    literal(':scheme', prng.pick(['https', 'http', ''])),
    literal(':authority', prng.pick(['x', '', '@'])),
    literal(':path', prng.pick(['/version', '/api/v1/pods', '', 'x', '*', '//', '/%zz', '/api/v1/pods?watch=1'])),
    literal('content-length', prng.pick(['0', '5', 'x', '-1'])),
    literal('Upper', 'x'),
    literal('connection', 'close'),
    literal('te', 'x'),
    literal('x', 'a\r\nb'),
    Buffer.from([0x40]),
    Buffer.from([0xff, 0xff, 0xff, 0xff, 0x7f]),
    Buffer.from([0x3f, 0xe1, 0xff, 0x7f]),
  ];
  const kept = fields.slice(0, 4).filter(() => prng.chance(0.95));
  for (let i = prng.pick([0, 0, 1, 2]); i > 0; i--) kept.push(prng.pick(fields));
  return Buffer.concat(kept);
}

function anyFrame(prng: Prng): Buffer {
  const stream = prng.pick([0, 1, 1, 3, 5, 2, 0x7fffffff]);
  switch (prng.integer(0, 9)) {
    case 0:
      return frame(0, prng.pick([0, 1, 8, 9]), stream, randomBytes(prng, 20));
    case 1:
    case 2:
    case 3:
      return frame(1, prng.pick([4, 5, 5, 0, 0x2d]), stream, headersBlock(prng));
    case 4:
      return frame(2, 0, stream, randomBytes(prng, 8));
    case 5:
      return frame(3, 0, stream, Buffer.from([0, 0, 0, prng.integer(0, 20)]));
    case 6:
      return frame(
        4,
        prng.pick([0, 1]),
        prng.pick([0, 0, 1]),
        Buffer.from([0, prng.integer(1, 8), 0, 0, prng.integer(0, 255), 0]),
      );
    case 7:
      return frame(8, 0, stream, Buffer.from([prng.pick([0, 0x7f]), 0xff, 0xff, prng.integer(0, 255)]));
    case 8:
      return frame(9, 4, stream, randomBytes(prng, 10));
    default:
      return frame(
        prng.integer(5, 30),
        prng.integer(0, 255),
        stream,
        randomBytes(prng, 20),
        prng.chance(0.2) ? 0xffffff : undefined,
      );
  }
}

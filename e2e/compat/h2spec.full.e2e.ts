/** Runs h2spec, the HTTP/2 conformance suite, in strict mode against the server of `src/lib/lean-grpc`. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type HttpHandler, LeanServer, respond } from '../../src/lib/lean-grpc/index.ts';
import { findGo } from './clients/tools.ts';

const go = findGo();
const run = promisify(execFile);
let scratch: string;

/** Reads the whole request and then responds with a body, as h2spec expects. */
const hello: HttpHandler = (exchange) =>
  void exchange.body().then(
    () => respond(exchange, 200, 'text/plain', 'hello, h2spec'),
    () => undefined,
  );

async function h2spec(http: HttpHandler | undefined, sections: string[]): Promise<string> {
  const failures: unknown[] = [];
  const limits = { maxStreamsPerConnection: 100 };
  const server = new LeanServer({ methods: new Map(), limits, http, onFailure: (_, error) => failures.push(error) });
  onTestFinished(() => server.close());
  const port = await server.listen('127.0.0.1', 0);
  const args = ['--strict', '--host', '127.0.0.1', '--port', String(port), ...sections];
  const { stdout } = await run(join(scratch, 'h2spec'), args).catch((error: { stdout: string }) => error);
  expect(failures).toEqual([]);
  return stdout.slice(stdout.search(/^(Failures|Finished)/m));
}

describe.skipIf('missing' in go)('h2spec', () => {
  beforeAll(async () => {
    scratch = mkdtempSync(join(tmpdir(), 'trimast-h2spec-'));
    await run((go as { file: string }).file, ['build', '-o', scratch, 'github.com/summerwind/h2spec/cmd/h2spec'], {
      cwd: join(import.meta.dirname, 'h2spec'),
      env: { ...process.env, GOFLAGS: '-mod=readonly', CGO_ENABLED: '0' },
    });
  }, 900_000);
  afterAll(() => rmSync(scratch, { recursive: true, force: true }));

  // A server with an HTTP handler treats an invalid preface as HTTP/1.1, so section 3 runs without a handler.
  test('passes the connection preface tests', async () => {
    expect(await h2spec(undefined, ['http2/3'])).toMatch(/^2 tests, 2 passed/m);
  });

  test('passes the frame, stream, message and HPACK tests', async () => {
    const sections = ['generic', 'hpack', ...[4, 5, 6, 7, 8].map((section) => `http2/${section}`)];
    expect(await h2spec(hello, sections)).toMatch(/^144 tests, 144 passed/m);
  });
});

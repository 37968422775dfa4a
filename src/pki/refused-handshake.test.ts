import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { type GrpcListener, listenForGrpc } from '../lib/grpc/listener.ts';
import { clientCredentials, GrpcClient, type TlsFiles } from '../lib/grpc/service.ts';
import { ClientStream, LeanServer } from '../lib/lean-grpc/index.ts';
import { RefusalLog } from '../lib/tls/admit-client.ts';
import { ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';
import { type CertificateAuthority, createCa, issueCertificate } from './certificate-authority.ts';
import { agentCertificate, masterCertificate } from './identities.ts';

const hourMs = 3_600_000;
const folder = mkdtempSync(join(tmpdir(), 'tt-refused-'));
afterAll(() => rmSync(folder, { recursive: true }));

let ca: CertificateAuthority;
let other: CertificateAuthority;
beforeAll(async () => {
  ca = await createCa('trimast-ca-test');
  other = await createCa('trimast-ca-other');
});
afterEach(() => vi.restoreAllMocks());

let count = 0;
/** Issues a one-hour certificate while the issuer's clock is `aheadMs` ahead. */
async function identity(
  kind: 'master' | 'agent',
  aheadMs = 0,
  authority = ca,
  address = '127.0.0.1',
): Promise<TlsFiles> {
  const name = `${folder}/${++count}`;
  const request =
    kind === 'agent'
      ? agentCertificate('worker-1', [address])
      : { ...masterCertificate({ name: 'master-1', addresses: [], clusterDomain: 'x' }), dnsNames: [], ips: [address] };
  const nowMs = Date.now();
  vi.spyOn(Date, 'now').mockReturnValue(nowMs + aheadMs);
  const { certificatePem, keyPem } = await issueCertificate(authority, { ...request, days: 1 / 24 });
  vi.restoreAllMocks();
  for (const [suffix, text] of Object.entries({ crt: certificatePem, key: keyPem, ca: ca.certificatePem }))
    writeFileSync(`${name}.${suffix}`, text);
  return { caFile: `${name}.ca`, certFile: `${name}.crt`, keyFile: `${name}.key` };
}

function listening() {
  const lines: string[] = [];
  const logger = { warn: (fields: object, message: string) => lines.push(`${message}: ${JSON.stringify(fields)}`) };
  return { lines, logger: logger as never };
}

const cases: [what: string, client: () => Promise<TlsFiles>, server: () => Promise<TlsFiles>, reason: RegExp][] = [
  [
    'an agent whose certificate has expired',
    () => identity('agent', -5 * hourMs),
    () => identity('master'),
    /"system:node:worker-1" has expired: it was valid until \S+, and here it is \S+Z/,
  ],
  [
    'an agent whose certificate is of another authority',
    () => identity('agent', 0, other),
    () => identity('master'),
    /signed by another authority, "trimast-ca-other"; trusted here: "trimast-ca-test"/,
  ],
  [
    'a master whose clock is ahead',
    () => identity('agent'),
    () => identity('master', 5 * hourMs),
    /"trimast:master:master-1" is not valid yet, only from \S+ on, and here it is \S+: one of the two clocks is wrong/,
  ],
  [
    'a master that has another address in its certificate',
    () => identity('agent'),
    () => identity('master', 0, ca, '10.0.0.7'),
    /"trimast:master:master-1" is for 10\.0\.0\.7, and not for 127\.0\.0\.1/,
  ],
];

describe('client and server both report why a handshake failed', () => {
  test.each(cases)('%s', async (_, client, server, reason) => {
    const { lines, logger } = listening();
    const grpcServer = new grpc.Server();
    const certificates = new ReloadingCertificates(await server());
    const listener: GrpcListener = await listenForGrpc(grpcServer, {
      host: '127.0.0.1',
      port: 0,
      certificates,
      logger,
    });
    const credentials = clientCredentials(await client());
    const caller = new GrpcClient(
      { typeName: 'none', methods: [] } as never,
      `127.0.0.1:${listener.port}`,
      credentials,
    );
    try {
      await expect(caller.ready(500)).rejects.toThrow(reason);
      await vi.waitFor(() => expect(lines.join('\n').replaceAll('\\"', '"')).toMatch(reason));
    } finally {
      caller.close();
      listener.close();
      grpcServer.forceShutdown();
    }
  });
});

test('a failed handshake between masters is also reported', async () => {
  const { lines, logger } = listening();
  const refusals = new RefusalLog(logger);
  const server = new LeanServer({
    methods: new Map([['/a/b', { kind: 'stream', handle: () => undefined }]]),
    tls: await identity('master'),
    refusals,
    onFailure: () => undefined,
  });
  const port = await server.listen('127.0.0.1', 0);
  const call = async (tls: TlsFiles) => {
    const ended = Promise.withResolvers<Error>();
    const { ca: authority, cert, key } = new ReloadingCertificates(tls).current;
    const pems = { ca: authority, cert, key, checkServer: () => undefined };
    const options = {
      address: `127.0.0.1:${port}`,
      path: '/a/b',
      onMessage: () => undefined,
      onDrain: () => undefined,
    };
    const stream = new ClientStream({ ...options, tls: pems, onEnd: ended.resolve });
    stream.write(Buffer.from('x'));
    const { message } = await ended.promise;
    stream.close();
    return message;
  };
  try {
    expect(await call(await identity('master', -5 * hourMs))).toMatch(/does not accept the client: .* has expired/);
    expect(lines.join()).toMatch(/refused a client.*has expired/);
    const stranger = await identity('master');
    writeFileSync(stranger.caFile, other.certificatePem);
    expect(await call(stranger)).toMatch(/the server is not accepted: .*another authority, "trimast-ca-test"/);
  } finally {
    server.close();
  }
});

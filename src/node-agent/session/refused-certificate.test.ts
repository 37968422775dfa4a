/** Tests what a session reports about the TLS handshake with a real listener. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, test, vi } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { listenForGrpc } from '../../lib/grpc/listener.ts';
import { clientCredentials, type TlsFiles } from '../../lib/grpc/service.ts';
import { silentLogger } from '../../lib/logger.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { type CertificateAuthority, createCa, issueCertificate } from '../../pki/certificate-authority.ts';
import { agentCertificate, masterCertificate } from '../../pki/identities.ts';
import { Session } from './session.ts';
import { WantedSet } from './wanted-set.ts';

const hourMs = 3_600_000;
const directory = mkdtempSync(join(tmpdir(), 'tt-refused-session-'));
afterAll(() => rmSync(directory, { recursive: true }));

const agent = agentCertificate('worker-1', ['127.0.0.1']);
const master = { ...masterCertificate({ name: 'master-1', addresses: [], clusterDomain: 'x' }), ips: ['127.0.0.1'] };
const files = new Map<string, TlsFiles>();

/** Issues a certificate that is valid for an hour, starting `aheadMs` from now. It trusts only its own CA. */
async function issue(name: string, ca: CertificateAuthority, request: typeof agent, aheadMs = 0): Promise<void> {
  const startMs = Date.now() + aheadMs;
  const now = vi.spyOn(Date, 'now').mockReturnValue(startMs);
  const { certificatePem, keyPem } = await issueCertificate(ca, { ...request, days: 1 / 24 });
  now.mockRestore();
  const path = join(directory, name);
  for (const [suffix, text] of Object.entries({ crt: certificatePem, key: keyPem, ca: ca.certificatePem }))
    writeFileSync(`${path}.${suffix}`, text);
  files.set(name, { caFile: `${path}.ca`, certFile: `${path}.crt`, keyFile: `${path}.key` });
}

beforeAll(async () => {
  const ca = await createCa('trimast-ca-test');
  await issue('valid agent', ca, agent);
  await issue('expired agent', ca, agent, -5 * hourMs);
  await issue('former CA agent', await createCa('trimast-ca-former'), agent);
  await issue('valid master', ca, master);
  await issue('future master', ca, master, 5 * hourMs);
});

test.concurrent.for<[string, string, RegExp]>([
  ['expired agent', 'valid master', /^refused: .*has expired/],
  ['former CA agent', 'valid master', /^refused: .*another authority/],
  ['valid agent', 'valid master', /^accepted$/],
  // Here the agent rejects the master's certificate, which says nothing about the node's membership.
  ['valid agent', 'future master', /^lost: .*not valid yet/],
])('reports the handshake of the %s with the %s', { timeout: 60_000 }, async ([client, server, expected], context) => {
  const grpcServer = new grpc.Server();
  const certificates = new ReloadingCertificates(files.get(server)!);
  const listener = await listenForGrpc(grpcServer, { host: '127.0.0.1', port: 0, certificates, logger: silentLogger });
  const outcome = Promise.withResolvers<string>();
  // On a slow machine, an attempt may time out before the handshake has a result.
  const info = ({ reason = '' }) => /Failed to connect/.test(reason) || outcome.resolve(`lost: ${reason}`);
  const session = new Session({
    nodeName: 'worker-1',
    masters: [`127.0.0.1:${listener.port}`],
    credentials: clientCredentials(files.get(client)!),
    wanted: new WantedSet(),
    clock: systemClock,
    logger: Object.assign(Object.create(silentLogger), { info }),
    random: () => 0,
    node: () => ({}),
    podStatuses: () => [],
    onChanges: () => undefined,
    onCertificateRefused: (reason) => outcome.resolve(`refused: ${reason}`),
    onCertificateAccepted: () => outcome.resolve('accepted'),
  });
  context.onTestFinished(() => {
    session.stop();
    listener.close();
    grpcServer.forceShutdown();
  });
  session.start();
  context.expect(await outcome.promise).toMatch(expected);
});

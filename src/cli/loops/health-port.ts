/**
 * Serves `/healthz`, `/livez` and `/readyz` to everyone, and `/metrics` to users whom the API server authorizes, over
 * HTTPS.
 */
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { metrics, textContentType } from '../../lib/metrics/registry.ts';
import { createCa, issueCertificate } from '../../pki/certificate-authority.ts';
import { CliError } from '../cli-error.ts';
import type { Judge } from './metrics-readers.ts';

/** The time that a client has to send its request. */
const requestTimeoutMs = 10_000;
const selfSignedDays = 365;

export interface HealthPortOptions {
  readonly address: string;
  /** 0 picks a free port. */
  readonly port: number;
  /**
   * The PEM file of the server certificate. If absent, a certificate that clients cannot verify is generated at each
   * start.
   */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /** Returns the reason why the process is not ready, or undefined. */
  readonly unready: () => Promise<string | undefined>;
  readonly mayReadMetrics: Judge;
}

export interface HealthPort {
  readonly port: number;
  close(): Promise<void>;
}

/** @throws CliError when it cannot listen on the address */
export async function openHealthPort(options: HealthPortOptions): Promise<HealthPort> {
  const { address, port } = options;
  const server = createServer(
    { ...(await certificateOf(options)), requestTimeout: requestTimeoutMs },
    (request, response) => {
      answer(options, request).then(
        ([status, text, type = 'text/plain; charset=utf-8']) => send(response, status, text, type),
        (error: unknown) => send(response, 503, `${(error as Error).message}\n`, 'text/plain; charset=utf-8'),
      );
    },
  );
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, address, resolve);
  }).catch((cause: unknown) => {
    throw new CliError(`cannot listen on ${address}, port ${port}`, { cause });
  });
  return {
    port: (server.address() as { port: number }).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

type Answer = readonly [status: number, text: string, type?: string];

async function answer({ unready, mayReadMetrics }: HealthPortOptions, request: IncomingMessage): Promise<Answer> {
  if (request.method !== 'GET' && request.method !== 'HEAD') return [405, 'only GET\n'];
  switch (request.url?.split('?')[0]) {
    case '/healthz':
    case '/livez':
      return [200, 'ok'];
    case '/readyz': {
      const problem = await unready();
      return problem === undefined ? [200, 'ok'] : [503, `${problem}\n`];
    }
    case '/metrics': {
      const status = await mayReadMetrics(request.headers.authorization);
      if (status === 200) return [200, metrics.text(), textContentType];
      return [
        status,
        status === 401 ? 'a bearer token for this cluster is required\n' : 'this user may not get /metrics\n',
      ];
    }
    default:
      return [404, 'there are /healthz, /livez, /readyz and /metrics\n'];
  }
}

function send(response: ServerResponse, status: number, text: string, type: string): void {
  response.writeHead(status, { 'content-type': type, 'x-content-type-options': 'nosniff' }).end(text);
}

async function certificateOf({ certFile, keyFile }: HealthPortOptions): Promise<{ cert: string; key: string }> {
  if (certFile && keyFile) return { cert: readFileSync(certFile, 'utf8'), key: readFileSync(keyFile, 'utf8') };
  if (certFile || keyFile)
    throw new CliError('--tls-cert-file and --tls-private-key-file must be given together', { exitCode: 2 });
  const ca = await createCa('trimast-loops', selfSignedDays);
  const { certificatePem: cert, keyPem: key } = await issueCertificate(ca, {
    commonName: 'localhost',
    organizations: [],
    dnsNames: ['localhost'],
    ips: ['127.0.0.1', '::1'],
    usages: ['server'],
  });
  return { cert, key };
}

/**
 * Loads the root CAs from the system locations that Go programs such as Kubernetes use, plus the CAs bundled with
 * Node.js. A company's private CA is only in the system locations, and a machine without a CA bundle has only the CAs
 * of Node.js.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCACertificates } from 'node:tls';

/** The CA bundle paths of Debian, Fedora, openSUSE, RHEL and Alpine. The first readable one is used. */
const files = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const folders = ['/etc/ssl/certs', '/etc/pki/tls/certs'];
const certificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Returns the distinct certificates as PEM. `SSL_CERT_FILE` and `SSL_CERT_DIR` override the system locations; the
 * default CAs of Node.js are always included.
 */
export function machineRoots(env: NodeJS.ProcessEnv = process.env): string[] {
  const found = new Set(getCACertificates('default').map((one) => one.trim()));
  const add = (text: string | undefined) => {
    for (const [one] of text?.matchAll(certificate) ?? []) found.add(one);
  };
  const named = env.SSL_CERT_FILE ? [env.SSL_CERT_FILE] : files;
  add(named.map(contentOf).find((text) => text !== undefined));
  for (const folder of env.SSL_CERT_DIR ? env.SSL_CERT_DIR.split(':') : folders)
    for (const name of namesIn(folder)) if (name !== 'ca-certificates.crt') add(contentOf(join(folder, name)));
  return [...found];
}

function contentOf(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}

/** Lists the files, skipping OpenSSL's hash-named links to the same certificates. */
function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder).filter((name) => !/^[0-9a-f]{8}\.\d+$/.test(name));
  } catch {
    return [];
  }
}

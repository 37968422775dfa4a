/**
 * Builds the trust store of a TLS client by Go's rules: any listed certificate is a trust anchor, including an
 * intermediate or the server's own.
 */
import { createSecureContext, type SecureContext } from 'node:tls';
import { machineRoots } from './machine-roots.ts';

export interface ClientIdentity {
  /** The PEM-encoded certificate. */
  readonly cert: Buffer;
  readonly key: Buffer;
}

export interface Trust {
  /** The only trusted certificates, as PEM. If absent, the machine's CAs are trusted. */
  readonly ca?: string | Buffer | undefined;
  /** Certificates trusted in addition to the machine's CAs, as PEM. Ignored if `ca` is set. */
  readonly extraCa?: string | Buffer | undefined;
  /** The client certificate and key. */
  readonly identity?: ClientIdentity | undefined;
}

/**
 * Parsing hundreds of certificates is slow, so the machine's CAs are cached, and so are the contexts that trust only
 * them.
 */
let roots: string[] | undefined;
let ofMachine: SecureContext | undefined;
const ofIdentities = new WeakMap<Buffer, SecureContext>();

/**
 * Returns a value for the `secureContext` option.
 *
 * @throws Error for invalid PEM
 */
export function trustContext({ ca, extraCa, identity }: Trust = {}): SecureContext {
  const make = (trusted: (string | Buffer)[]) =>
    createSecureContext({
      cert: identity?.cert,
      key: identity?.key,
      ca: trusted,
      allowPartialTrustChain: true,
      minVersion: 'TLSv1.2',
    });
  if (ca !== undefined) return make([ca]);
  roots ??= machineRoots();
  if (extraCa !== undefined) return make([...roots, extraCa]);
  if (!identity) {
    ofMachine ??= make(roots);
    return ofMachine;
  }
  const known = ofIdentities.get(identity.cert) ?? make(roots);
  ofIdentities.set(identity.cert, known);
  return known;
}

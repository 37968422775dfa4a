/**
 * The leader's certificate loop. It advances a CA rotation, warns before certificates expire, deletes the records of
 * departed members, and publishes the CAs to aggregated API servers.
 */
import { readFileSync } from 'node:fs';
import { keepAuthenticationInfo } from '../../apiserver/authentication/authentication-info.ts';
import type { ApiClient, LeaderContext } from '../../client/types.ts';
import type { Logger } from '../../lib/logger.ts';
import { frontProxyName } from '../../pki/identities.ts';
import type { MasterConfig } from '../config.ts';
import { nextStep, waitingFor } from './authority-change.ts';
import type { CertificateRecord, CertificateRegistry } from './certificate-registry.ts';

/** The minimum duration of a rotation step, which gives every member time to load its changed files. */
const settlingMs = 3_000;
/** When only this fraction of a certificate's lifetime is left, renewal has been failing for a long time. */
const alarmShare = 1 / 6;

export interface CertificateLoopOptions {
  readonly config: Pick<MasterConfig, 'tls' | 'frontProxy'>;
  readonly registry: CertificateRegistry;
  readonly expected: (client: ApiClient) => Promise<readonly string[]>;
  /** Reports a certificate that has not been renewed in time. */
  readonly onAlarm: (member: string, text: string) => void;
  readonly logger: Logger;
}

/** One instance serves one term of leadership. */
export class CertificateLoop {
  readonly #options: CertificateLoopOptions;
  readonly #context: LeaderContext;
  readonly #warned = new Set<string>();
  #published: string;

  constructor(context: LeaderContext, options: CertificateLoopOptions) {
    this.#context = context;
    this.#options = options;
    const { clientCaPem, frontCaPem } = this.#authorities();
    this.#published = clientCaPem + frontCaPem;
  }

  async look(): Promise<void> {
    const { registry, expected } = this.#options;
    const names = await expected(this.#context.client);
    await this.#advance(names);
    for (const record of registry.list()) {
      if (names.includes(record.name)) this.#warn(record);
      else if (isGone(record)) await registry.forget(record.name);
    }
    await this.#publish();
  }

  async #advance(names: readonly string[]): Promise<void> {
    const { registry, logger } = this.#options;
    const { change } = registry;
    if (!change || change.step === 'done' || Math.abs(Date.now() - change.sinceMs) < settlingMs) return;
    const records = new Map(registry.list().map((record) => [record.name, record]));
    if (waitingFor(change, names, records).length > 0) return;
    const next = nextStep(change, Date.now());
    if (next === change || this.#context.signal.aborted) return;
    if (await registry.saveChange(change, next, { fenceTerm: this.#context.term }))
      logger.info(
        { from: change.step, to: next.step },
        'the CA rotation advanced, because all members have completed the previous step',
      );
  }

  /** Warns about a certificate that has expired or is close to expiry, once per term of leadership. */
  #warn({ name, kind, beginsMs, endsMs }: CertificateRecord): void {
    const leftMs = endsMs - Date.now();
    const key = `${name} ${endsMs}`;
    if (leftMs > (endsMs - beginsMs) * alarmShare || this.#warned.has(key)) return;
    this.#warned.add(key);
    const when = `${leftMs < 0 ? 'expired' : 'expires'} at ${new Date(endsMs).toISOString()}`;
    this.#options.onAlarm(
      name,
      `the certificate of ${kind} ${name} ${when} and has not been renewed: see "trimast certs"`,
    );
  }

  /** Updates the `extension-apiserver-authentication` ConfigMap when the CAs have changed. */
  async #publish(): Promise<void> {
    const { clientCaPem, frontCaPem } = this.#authorities();
    const all = clientCaPem + frontCaPem;
    if (all === this.#published) return;
    const requestHeader = frontCaPem === '' ? undefined : { caPem: frontCaPem, allowedName: frontProxyName };
    await keepAuthenticationInfo(this.#context.client, { clientCaPem, requestHeader }, new Date());
    this.#published = all;
  }

  #authorities(): { clientCaPem: string; frontCaPem: string } {
    const { tls, frontProxy } = this.#options.config;
    const frontCaPem = frontProxy ? readFileSync(frontProxy.caFile, 'utf8') : '';
    return { clientCaPem: readFileSync(tls.caFile, 'utf8'), frontCaPem };
  }
}

/**
 * Whether the record of a member that is no longer expected can be deleted: a live member would have renewed this
 * certificate by now.
 */
function isGone({ beginsMs, endsMs }: CertificateRecord): boolean {
  return Date.now() > endsMs - (endsMs - beginsMs) * alarmShare;
}

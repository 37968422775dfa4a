/**
 * Maintains the credential of one `podCertificate` source: generates a key, requests its certificate, and starts over
 * at `beginRefreshAt`. The current certificate is replaced only by an issued one, whatever fails in between.
 */
import type { PodCertificateRequestStatus } from '../../../api/generated/types/certificates-v1.ts';
import type { PodCertificateProjection } from '../../../api/generated/types/core-v1.ts';
import { isReason } from '../../../api/status.ts';
import { backoffMs } from '../../../lib/async/backoff.ts';
import type { Clock } from '../../../lib/clock.ts';
import { retryDelayMs } from '../../pod/back-off.ts';
import { answerOf } from './certificate-request.ts';
import { type CertificateState, type Credential, loadState, saveState } from './certificate-state.ts';
import { createPodKey, type PodKey } from './pod-key.ts';

/** The longest sleep, so that a correction of the clock is noticed within this time. */
const MAX_SLEEP_MS = 60_000;
/**
 * The minimum time between a signer's decision and the next request. It prevents a flood of requests if the node's
 * clock is ahead, so that every new certificate looks due.
 */
const MIN_REQUEST_INTERVAL_MS = 60_000;
/** The interval between requests doubles with each refusal by the signer, up to this limit. */
const MAX_REQUEST_INTERVAL_MS = 600_000;
/** A request that the agent's session with a master has not delivered is read, or created again, at this interval. */
const CONFIRM_INTERVAL_MS = 10_000;
const OVERDUE_MS = 600_000;

export interface PodCertificateOptions {
  readonly source: PodCertificateProjection;
  readonly stateFile: string;
  readonly clock: Clock;
  /** Creates the PodCertificateRequest for the key unless it exists, and returns its status. */
  request(key: PodKey): Promise<PodCertificateRequestStatus>;
  /** Returns the request's status, as delivered by the agent's session with a master. */
  delivered(requestName: string): PodCertificateRequestStatus | undefined;
  onIssued(): void;
  warn(reason: string, message: string): void;
}

export class PodCertificate {
  readonly #options: PodCertificateOptions;
  readonly #abort = new AbortController();
  readonly #firstOutcome = Promise.withResolvers<void>();
  readonly #warned = new Set<string>();
  #state: CertificateState = {};
  #loaded: Promise<void> | undefined;
  #saving: Promise<unknown> = Promise.resolve();
  #wakeUp: (() => void) | undefined;
  #problem: string | undefined;
  #failures = 0;
  #refusals = 0;
  /** No key is generated and no request is sent before this monotonic time. */
  #restUntilMs = 0;

  constructor(options: PodCertificateOptions) {
    this.#options = options;
  }

  get credential(): Credential | undefined {
    return this.#state.current;
  }

  /** Why there is no credential. */
  get problem(): string {
    return this.#problem ?? `signer "${this.#options.source.signerName}" has not issued the pod's certificate yet`;
  }

  /** Resolves once there is a credential, the first attempt has failed, or `stop` is called. */
  get firstOutcome(): Promise<void> {
    return this.#firstOutcome.promise;
  }

  /**
   * Loads the state that an earlier agent process saved, and continues in the background. Idempotent. @throws Error
   * when the state file cannot be read
   */
  start(): Promise<void> {
    this.#loaded ??= loadState(this.#options.stateFile).then(
      (state) => {
        this.#state = state;
        if (state.current) this.#firstOutcome.resolve();
        void this.#run();
      },
      (error: unknown) => {
        this.#loaded = undefined;
        throw error;
      },
    );
    return this.#loaded;
  }

  /** Called when the session delivers a change of the pod's requests. */
  wake(): void {
    this.#wakeUp?.();
  }

  /** Stops the renewals. Nothing is written once this has resolved. */
  async stop(): Promise<void> {
    this.#abort.abort();
    this.#firstOutcome.resolve();
    this.wake();
    await this.#saving;
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      const woken = Promise.withResolvers<void>();
      this.#wakeUp = woken.resolve;
      const sleepMs = await this.#step().catch((error: Error) => this.#failed(error));
      if (signal.aborted) return;
      this.#warnIfLate();
      if (sleepMs <= 0) continue;
      const cancel = this.#options.clock.setTimer(Math.min(sleepMs, MAX_SLEEP_MS), woken.resolve);
      await woken.promise;
      cancel();
    }
  }

  /** Runs one step of the renewal, and returns the time in milliseconds until the next. */
  async #step(): Promise<number> {
    const { clock, source, delivered, request } = this.#options;
    const { current, pending } = this.#state;
    const restMs = this.#restUntilMs - clock.monotonicMs();
    if (!pending) {
      const waitMs = Math.max(restMs, current ? current.refreshAtMs - clock.nowMs() : 0);
      if (waitMs > 0) return waitMs;
      await this.#save({ current, pending: await createPodKey(source.keyType, this.#abort.signal) });
      return 0;
    }
    let status = delivered(pending.requestName);
    if (!status) {
      if (restMs > 0) return restMs;
      status = await request(pending);
      this.#failures = 0;
      this.#problem = undefined;
      this.#rest(CONFIRM_INTERVAL_MS);
      return (await this.#take(status, pending)) ? 0 : CONFIRM_INTERVAL_MS;
    }
    return (await this.#take(status, pending)) ? 0 : MAX_SLEEP_MS;
  }

  /** Applies the signer's decision. Returns false while the request is pending. */
  async #take(status: PodCertificateRequestStatus, key: PodKey): Promise<boolean> {
    const { source, onIssued, warn } = this.#options;
    const answer = answerOf(status, key);
    if (!answer) return false;
    if (answer.outcome === 'Issued') {
      await this.#save({ current: answer.credential });
      this.#refusals = 0;
      this.#warned.clear();
      this.#rest(MIN_REQUEST_INTERVAL_MS);
      onIssued();
    } else {
      await this.#save({ current: this.#state.current });
      const verb = answer.outcome.toLowerCase();
      this.#problem = `signer "${source.signerName}" ${verb} PodCertificateRequest ${key.requestName}: ${answer.message}`;
      this.#rest(backoffMs(this.#refusals++, MIN_REQUEST_INTERVAL_MS, MAX_REQUEST_INTERVAL_MS));
      warn(answer.outcome, this.#problem);
    }
    this.#firstOutcome.resolve();
    return true;
  }

  #failed(error: Error): number {
    if (this.#abort.signal.aborted) return 0;
    const { source, warn } = this.#options;
    const hint = isReason(error, 'NotFound')
      ? ' (the service account must exist, and all masters must be upgraded)'
      : '';
    this.#problem = `no certificate could be requested from signer "${source.signerName}": ${error.message}${hint}`;
    // Without a current certificate, the FailedMount event reports the problem.
    if (this.#state.current) warn('FailedCertificateRefresh', this.#problem);
    this.#firstOutcome.resolve();
    const delayMs = retryDelayMs(++this.#failures);
    this.#rest(delayMs);
    return delayMs;
  }

  #warnIfLate(): void {
    const { clock, source, warn } = this.#options;
    const { current } = this.#state;
    if (!current || clock.nowMs() < Math.min(current.refreshAtMs + OVERDUE_MS, current.notAfterMs)) return;
    const isExpired = clock.nowMs() >= current.notAfterMs;
    const reason = isExpired ? 'CertificateExpired' : 'CertificateOverdueForRefresh';
    if (this.#warned.has(reason)) return;
    this.#warned.add(reason);
    const expiry = `${isExpired ? 'expired' : 'expires'} at ${new Date(current.notAfterMs).toISOString()}`;
    warn(reason, `signer "${source.signerName}" has not renewed the pod's certificate, which ${expiry}`);
  }

  #rest(delayMs: number): void {
    this.#restUntilMs = this.#options.clock.monotonicMs() + delayMs;
  }

  async #save(state: CertificateState): Promise<void> {
    this.#abort.signal.throwIfAborted();
    const saving = saveState(this.#options.stateFile, state);
    // The caller gets the error; `stop` only waits.
    this.#saving = saving.catch(() => undefined);
    await saving;
    this.#state = state;
  }
}

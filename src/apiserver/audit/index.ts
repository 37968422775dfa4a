/**
 * Records requests as the audit policy specifies, and sends the events to a log file, a webhook or both. Without a
 * policy, auditing is off.
 */

import { readFileSync } from 'node:fs';
import { decodeProtobuf } from '../../api/codec/protobuf/decode.ts';
import { builtInSchemas } from '../../api/schema/schema.ts';
import type { Status } from '../../api/status.ts';
import type { Clock } from '../../lib/clock.ts';
import { decodeText } from '../../lib/config/decode-text.ts';
import type { Logger } from '../../lib/logger.ts';
import { readYaml } from '../../lib/yaml/index.ts';
import { type AuditedRequest, type AuditOutcome, auditEvent } from './event.ts';
import { AuditLogFile, type AuditSink, type LogFileConfig } from './log-file.ts';
import { auditEvents } from './metrics.ts';
import { type Decision, decide, type Policy, parsePolicy, type Stage } from './policy.ts';
import { AuditWebhook, type AuditWebhookConfig } from './webhook.ts';

export interface AuditConfig {
  /** The path of a YAML file that holds an `audit.k8s.io/v1` Policy. */
  readonly policyFile: string;
  readonly log?: LogFileConfig | undefined;
  readonly webhook?: AuditWebhookConfig | undefined;
}

/** The raw body of a request or response. */
export interface CapturedBody {
  readonly bytes: Uint8Array;
  readonly contentType: string | undefined;
}

/**
 * How long a session such as exec waits for its audit event to be flushed. The wait is bounded so that a hanging disk
 * cannot keep an administrator from opening a shell.
 */
const maxFlushWaitMs = 5_000;

export class Auditor {
  readonly #policy: Policy;
  readonly #sinks: readonly AuditSink[];
  readonly #clock: Clock;

  constructor(policy: Policy, sinks: readonly AuditSink[], clock: Clock) {
    this.#policy = policy;
    this.#sinks = sinks;
    this.#clock = clock;
  }

  /**
   * Returns undefined if the policy does not audit the request. Rules match the authenticated caller, not the
   * impersonated user, so that impersonation cannot evade auditing.
   */
  begin(request: Omit<AuditedRequest, 'receivedMs'>): AuditTrail | undefined {
    const decision = decide(this.#policy, request.caller, request.info);
    if (decision.level === 'None') return undefined;
    const audited = { ...request, receivedMs: this.#clock.nowMs() };
    const write = (stage: Stage, outcome: AuditOutcome | undefined) => this.#write(audited, decision, stage, outcome);
    return new AuditTrail(audited, decision, write, () => this.#flush());
  }

  async #flush(): Promise<void> {
    const waited = Promise.withResolvers<void>();
    const cancel = this.#clock.setTimer(maxFlushWaitMs, waited.resolve);
    await Promise.race([Promise.all(this.#sinks.map((sink) => sink.flush?.())), waited.promise]);
    cancel();
  }

  #write(request: AuditedRequest, decision: Decision, stage: Stage, outcome: AuditOutcome | undefined): void {
    if (decision.omitStages.has(stage)) return;
    auditEvents.add();
    const event = auditEvent(request, decision, stage, outcome, this.#clock.nowMs());
    for (const sink of this.#sinks) sink.write(event);
  }

  /** Writes the remaining events and closes the sinks. */
  async close(): Promise<void> {
    await Promise.all(this.#sinks.map((sink) => sink.close()));
  }
}

/**
 * Reads the policy file and creates the sinks.
 *
 * @throws Error if the configuration is invalid
 */
export function createAuditor(config: AuditConfig, clock: Clock, logger: Logger): Auditor {
  const policy = parsePolicy(decodeText(readFileSync(config.policyFile)));
  const sinks: AuditSink[] = [];
  if (config.log) sinks.push(new AuditLogFile(config.log, logger));
  if (config.webhook) sinks.push(new AuditWebhook(config.webhook, clock, logger));
  if (sinks.length === 0) throw new Error('audit: set "log" or "webhook", so that the events have a destination');
  return new Auditor(policy, sinks, clock);
}

/** Collects the data of one request and writes its audit events. */
export class AuditTrail {
  readonly wantsRequest: boolean;
  readonly wantsResponse: boolean;
  readonly #unnamed: boolean;
  readonly #write: (stage: Stage, outcome: AuditOutcome | undefined) => void;
  readonly #flush: (() => Promise<void>) | undefined;
  #hasStarted = false;
  readonly #annotations: Record<string, string> = {};
  #requestBody: CapturedBody | undefined;
  #responseBody: CapturedBody | undefined;

  constructor(
    { info }: AuditedRequest,
    decision: Decision,
    write: (stage: Stage, outcome: AuditOutcome | undefined) => void,
    flush?: () => Promise<void>,
  ) {
    this.wantsRequest = decision.level === 'Request' || decision.level === 'RequestResponse';
    this.wantsResponse = decision.level === 'RequestResponse';
    this.#unnamed = info.kind === 'resource' && info.name === undefined && info.verb === 'create';
    this.#write = write;
    this.#flush = flush;
    write('RequestReceived', undefined);
  }

  /** The first value for a key wins. */
  annotate(key: string, value: string): void {
    this.#annotations[key] ??= value;
  }

  requestBody(body: CapturedBody): void {
    // For a create, the object's name appears only in the body.
    if (this.wantsRequest || this.#unnamed) this.#requestBody = body;
  }

  /** Error bodies are always captured, because every audit level includes their Status. */
  responseBody(code: number, body: CapturedBody): void {
    if (this.wantsResponse || code >= 400) this.#responseBody = body;
  }

  /** Records that the response headers of a watch or stream have been sent. */
  started(code: number): void {
    if (this.#hasStarted) return;
    this.#hasStarted = true;
    this.#write('ResponseStarted', this.#outcome(code));
  }

  /**
   * Like `started`, but also records that the request was allowed and flushes the sinks, so that a power loss during a
   * long session such as exec does not erase the record of its start. Resolves when the flush has finished, or after
   * `maxFlushWaitMs`.
   */
  async opened(code: number): Promise<void> {
    this.annotate('authorization.k8s.io/decision', 'allow');
    this.started(code);
    await this.#flush?.();
  }

  end(code: number): void {
    // A request that fails authentication never reaches the authorizer, so it has no decision to record.
    if (code !== 401) this.annotate('authorization.k8s.io/decision', code === 403 ? 'forbid' : 'allow');
    this.#write('ResponseComplete', this.#outcome(code));
  }

  #outcome(code: number): AuditOutcome {
    const requestObject = this.#requestBody && decoded(this.#requestBody);
    const responseObject = this.#responseBody && decoded(this.#responseBody);
    const isStatus = (responseObject as { kind?: string } | undefined)?.kind === 'Status';
    const status = isStatus ? (responseObject as Status) : undefined;
    return { code, status, requestObject, responseObject, annotations: this.#annotations };
  }
}

/** Returns undefined if the body is empty or cannot be decoded. */
function decoded({ bytes, contentType = 'application/json' }: CapturedBody): unknown {
  if (bytes.length === 0) return undefined;
  try {
    if (contentType.includes('protobuf')) return decodeProtobuf(builtInSchemas(), bytes);
    const text = Buffer.from(bytes).toString();
    return contentType.includes('yaml') ? readYaml(text) : JSON.parse(text);
  } catch {
    return undefined;
  }
}

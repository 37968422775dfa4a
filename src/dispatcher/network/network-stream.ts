/**
 * One agent's network stream. It sends the full set or the changes since the agent's revision, then each further
 * change.
 */

import type { MessageInitShape } from '@bufbuild/protobuf';
import { type ServerWritableStream, status } from '@grpc/grpc-js';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { WatchNetworkRequest, WatchNetworkResponseSchema } from '../../gen/trimast/network/v1/network_pb.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { AssignmentSender } from '../assignment-sender.ts';
import { toServiceError } from '../dispatch-error.ts';
import { networkReadMs } from '../limits.ts';
import { writeToStream } from '../write-to-stream.ts';
import { type Change, withChanges } from './encode-changes.ts';
import type { NetworkSource } from './network-source.ts';
import { SuspectsSender } from './suspects-sender.ts';

type Response = MessageInitShape<typeof WatchNetworkResponseSchema>;
export type NetworkCall = ServerWritableStream<WatchNetworkRequest, Response>;

export interface NetworkStreamOptions {
  readonly nodeName: string;
  readonly source: NetworkSource;
  /** `network.bgp` of the configuration as JSON, or ''. */
  readonly bgp?: string;
  readonly encryption?: Response['encryption'];
  /** Returns the nodes that new connections should currently avoid. */
  suspects(): readonly string[];
  /** Used for one linearizable read at the start, so that an isolated master does not send stale state. */
  readonly client: ApiClient;
  readonly clock: Clock;
  readonly logger: Logger;
  onClose(stream: NetworkStream): void;
}

export class NetworkStream {
  readonly nodeName: string;
  readonly #call: NetworkCall;
  readonly #options: NetworkStreamOptions;
  readonly #abort = new AbortController();
  readonly #sender: AssignmentSender;
  readonly #suspects: SuspectsSender;
  /** The node's name, if its agent wants only the pods in its scope. */
  readonly #scope: string | undefined;
  #owesDigest = false;
  #unsubscribe: (() => void) | undefined;
  /** Whether the stream starts with the full set. Sent only in the first message. */
  #full = false;
  #begun = false;

  constructor(call: NetworkCall, options: NetworkStreamOptions) {
    const { nodeName, source, suspects } = options;
    this.nodeName = nodeName;
    this.#call = call;
    this.#options = options;
    this.#scope = call.request.scopePods ? nodeName : undefined;
    this.#sender = new AssignmentSender({
      nodeName,
      source: {
        get revision() {
          return source.revision;
        },
        ready: (signal) => source.ready(signal),
        resolve: (_node, item) => source.resolve(this.#scope, item),
      },
      signal: this.#abort.signal,
      send: (changes, revision) => this.#send(changes, revision),
      fail: (error) => this.fail(error),
    });
    this.#suspects = new SuspectsSender(call, suspects);
    call.on('cancelled', () => this.#close());
    call.on('error', () => this.#close());
    call.on('close', () => this.#close());
    this.#begin(Number(call.request.resumeRevision)).catch((error: unknown) => this.fail(error));
  }

  /** Ends the stream with a status that says why. */
  fail(error: unknown): void {
    if (this.#abort.signal.aborted) return;
    this.#close();
    const { code, details } = toServiceError(error);
    const { logger } = this.#options;
    const context = { node: this.nodeName, code: status[code] };
    if (code === status.INTERNAL) logger.error({ ...context, err: error }, 'network stream ended');
    else logger.info({ ...context, reason: details }, 'network stream ended');
    this.#call.emit('error', { code, details });
  }

  /** Sends the current list of nodes to avoid. Does nothing before the first message, which carries the list itself. */
  tellSuspects(): void {
    if (this.#begun && !this.#abort.signal.aborted) this.#suspects.tell();
  }

  /** Sends an idle agent the current revision. */
  progress(): void {
    this.#sender.progress();
  }

  async #begin(resumeRevision: number): Promise<void> {
    const { source, nodeName, logger } = this.#options;
    const { signal } = this.#abort;
    await this.#readOnce();
    await source.ready(signal);
    if (signal.aborted) return;
    // Subscribe before reading, so that no change is missed in between.
    this.#unsubscribe = source.subscribe((item) => this.#sender.touch(item), this.#scope);
    const resumed = resumeRevision > 0 ? source.touchedSince(resumeRevision) : undefined;
    this.#full = resumed === undefined;
    this.#owesDigest = !this.#full && this.#scope !== undefined;
    logger.info({ node: nodeName, full: this.#full }, 'network stream began');
    this.#sender.begin(resumed ?? source.items(this.#scope));
  }

  async #readOnce(): Promise<void> {
    const { client, clock } = this.#options;
    const late = new AbortController();
    const cancel = clock.setTimer(networkReadMs, () => late.abort());
    try {
      const signal = AbortSignal.any([this.#abort.signal, late.signal]);
      await client.list(resources.services, { limit: 1, signal });
    } finally {
      cancel();
    }
  }

  /** Returns the fields that only the first message carries. */
  #takeFirst(): Pick<Response, 'full' | 'podsScoped' | 'suspects' | 'bgp' | 'encryption'> {
    if (this.#begun) return {};
    this.#begun = true;
    const { suspects, bgp = '', encryption } = this.#options;
    const podsScoped = this.#scope !== undefined;
    return {
      full: this.#full,
      podsScoped,
      suspects: { nodes: [...suspects()] },
      bgp,
      ...(encryption && { encryption }),
    };
  }

  /**
   * Returns the pod digest once after a resume, in the first message that has a revision. No changes are pending then,
   * so the agent's pods must match the digest.
   */
  #takeDigest(revision: number): Pick<Response, 'podDigest'> {
    if (!this.#owesDigest || revision === 0) return {};
    this.#owesDigest = false;
    return { podDigest: this.#options.source.podDigest(this.nodeName) };
  }

  #send(changes: readonly Change[], revision: number): Promise<void> {
    const fields = { ...this.#takeFirst(), ...this.#takeDigest(revision), revision: BigInt(revision) };
    const response = withChanges(fields, changes);
    return writeToStream(this.#call, response, this.#options.clock, this.#abort.signal);
  }

  #close(): void {
    if (this.#abort.signal.aborted) return;
    this.#abort.abort();
    this.#unsubscribe?.();
    this.#options.onClose(this);
  }
}

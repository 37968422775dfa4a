/** Fetches blobs from other nodes' agents, authenticating with this node's certificate. */
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { Source, SourceAnswer } from './download.ts';
import { leanGet } from './lean-get.ts';

/** The path at which an agent serves blobs to other nodes, by digest. */
export const contentPath = '/content/';

const connectLimitMs = 2_000;
/** How long an unreachable node is skipped. A firewall may block its port. */
const unreachableMs = 30_000;
/**
 * The time limit for the response headers. It is long because a node verifies a whole blob before it first serves it.
 */
const answerLimitMs = 60_000;
/** The idle timeout. It allows for a node that is relaying its own download and has to switch to another source. */
const silenceLimitMs = 15_000;

export class PeerClient {
  readonly #certificates: ReloadingCertificates;
  readonly #closing = new AbortController();
  /** By host, the time until which it is skipped. */
  readonly #unreachable = new Map<string, number>();

  constructor(certificates: ReloadingCertificates) {
    this.#certificates = certificates;
  }

  /** @throws Error if the node does not have the blob or does not respond */
  async fetch({ host, port }: Source, digest: string, offset: number, signal: AbortSignal): Promise<SourceAnswer> {
    if (performance.now() < (this.#unreachable.get(host) ?? 0))
      throw new Error('the node is skipped because it could not be reached a moment ago');
    let isConnected = false;
    const answer = await leanGet({
      ...{ tls: this.#certificates.current, host, port, path: `${contentPath}${digest}` },
      headers: offset > 0 ? { range: `bytes=${offset}-` } : {},
      ...{ connectLimitMs, answerLimitMs, silenceLimitMs },
      onConnected: () => {
        isConnected = true;
      },
      signal: AbortSignal.any([signal, this.#closing.signal]),
    }).catch((error: unknown) => {
      if (!isConnected && !signal.aborted) this.#unreachable.set(host, performance.now() + unreachableMs);
      throw error;
    });
    this.#unreachable.delete(host);
    const { status, contentLength, body } = answer;
    if (status === 200 || status === 206) return { sizeBytes: offset + contentLength, body };
    await body.return(undefined);
    throw new Error(`answered ${status}`);
  }

  close(): void {
    this.#closing.abort();
  }
}

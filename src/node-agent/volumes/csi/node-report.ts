/**
 * Keeps the CSINode, and the Node's topology labels and node ID annotation, in sync with the registered drivers. Failed
 * writes are retried, and pods do not wait for them.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import type { CSINode } from '../../../api/generated/types/storage-v1.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { backoffMs } from '../../../lib/async/backoff.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { NodeApi } from '../../session/node-api.ts';
import type { Driver } from './driver.ts';
import { planAnnotations, planCsiNode, planLabels } from './node-plan.ts';

const FIRST_RETRY_MS = 250;
const MAX_RETRY_MS = 30_000;
/** The resync interval, in case the CSINode was deleted. */
const LOOK_INTERVAL_MS = 300_000;

export interface NodeReportOptions {
  readonly nodeName: string;
  readonly api: () => Promise<NodeApi>;
  readonly drivers: () => readonly Driver[];
  readonly clock: Clock;
  readonly logger: Logger;
}

export class NodeReport {
  readonly #options: NodeReportOptions;
  #writing = false;
  #isStale = false;
  #failures = 0;
  #cancelTimer: (() => void) | undefined;
  #stopped = false;

  constructor(options: NodeReportOptions) {
    this.#options = options;
  }

  /** Call when the drivers may have changed. */
  changed(): void {
    this.#isStale = true;
    if (!this.#writing) void this.#run();
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelTimer?.();
  }

  /** Writes the report, and schedules the next write. Never rejects. */
  async #run(): Promise<void> {
    const { clock, logger } = this.#options;
    this.#cancelTimer?.();
    this.#writing = true;
    let nextMs = LOOK_INTERVAL_MS;
    while (this.#isStale && !this.#stopped) {
      this.#isStale = false;
      try {
        await this.#write();
        this.#failures = 0;
      } catch (error) {
        logger.debug({ err: error }, 'cannot report the CSI drivers, will retry');
        nextMs = backoffMs(this.#failures++, FIRST_RETRY_MS, MAX_RETRY_MS);
      }
    }
    this.#writing = false;
    if (!this.#stopped) this.#cancelTimer = clock.setTimer(nextMs, () => this.changed());
  }

  async #write(): Promise<void> {
    const { nodeName: name, drivers } = this.#options;
    const api = await this.#options.api();
    const node = await api.get<Node>(resources.nodes, { name });
    // Labels are written first, because a client that sees the driver in the CSINode expects them.
    const labels = planLabels(node, drivers());
    const annotations = planAnnotations(node, drivers());
    if (Object.keys({ ...labels, ...annotations }).length > 0)
      await api.merge(resources.nodes, { name }, { metadata: { labels, annotations } });
    let current = await api.get<CSINode>(resources.csiNodes, { name }).catch((error: unknown) => {
      if (isReason(error, 'NotFound')) return undefined;
      throw error;
    });
    for (const next of planCsiNode(node, current, drivers())) {
      const { resourceVersion } = current?.metadata ?? {};
      const object = { ...next, metadata: { ...next.metadata, resourceVersion } };
      current = current ? await api.update(resources.csiNodes, object) : await api.create(resources.csiNodes, next);
    }
  }
}

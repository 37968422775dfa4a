/**
 * Computes a master's response to a node's volume lease request, without I/O. For safety, `node` must come from a
 * linearizable read that started after the request arrived.
 */
import { recordOf } from './record.ts';

export interface LeaseAsk {
  /** When the request was sent, by the agent's clock. The response echoes it. */
  readonly askedMs: number;
  /** The epoch under which the node holds volumes; empty if it holds none. */
  readonly epoch: string;
}

export interface LeaseAnswer {
  readonly askedMs: number;
  /** The node's current epoch; empty if the Node does not exist. */
  readonly epoch: string;
  readonly granted: boolean;
}

/** `node` is undefined if the Node does not exist. Deleting a Node declares it dead, so it gets no lease. */
export function answerAsk({ askedMs, epoch }: LeaseAsk, node: Parameters<typeof recordOf>[0] | undefined): LeaseAnswer {
  if (!node) return { askedMs, epoch: '', granted: false };
  const record = recordOf(node);
  const granted = record.state === 'open' && (epoch === '' || epoch === record.epoch);
  return { askedMs, epoch: record.epoch, granted };
}

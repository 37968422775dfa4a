/** The context that the agent provides to its outputs. */
import type { Reach } from '../../lib/outgoing/index.ts';

export interface OutputContext {
  /** The node's name. */
  readonly node: string;
  /**
   * Resolves Service names and lists the forbidden addresses. For pipelines of ordinary namespaces, see
   * {@link import('./config/forbidden-addresses.ts').addressesOfNodes}.
   */
  readonly reach?: Reach | undefined;
}

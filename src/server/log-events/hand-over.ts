/**
 * Sends a master's log records to the agent of a Ready node, which buffers them on disk for the pipelines. Masters may
 * be unable to reach in-cluster receivers, and must not fill their disks with records while a receiver is down. The
 * same node is used until it fails or is no longer Ready.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { nodeEndpoint } from '../../apiserver/streaming/agent-endpoint.ts';
import type { AgentClient } from '../../apiserver/streaming/index.ts';
import type { ApiClient } from '../../client/types.ts';
import type { LogRecord } from '../../log-agent/index.ts';

const answerTimeoutMs = 30_000;

export type HandOver = (kind: 'audit' | 'event', records: readonly LogRecord[], signal?: AbortSignal) => Promise<void>;

export interface HandOverOptions {
  readonly client: Pick<ApiClient, 'list'>;
  readonly agents: Pick<AgentClient, 'get'>;
}

/**
 * The returned function resolves when a node has stored the records. It rejects if no node is ready or the chosen node
 * fails; the next call then tries the next ready node.
 */
export function handOverToNodes({ client, agents }: HandOverOptions): HandOver {
  let chosen: string | undefined;
  return async (kind, records, signal) => {
    const { items } = await client.list<Node>(resources.nodes, { resourceVersion: '0' });
    const ready = items.filter(isReady);
    const node = ready.find(({ metadata }) => metadata?.name === chosen) ?? ready[0];
    if (!node) throw new Error('no node is ready');
    const name = node.metadata!.name!;
    const body = records.map(({ timeNs, ...record }) => `${JSON.stringify({ timeNs: String(timeNs), ...record })}\n`);
    const late = AbortSignal.timeout(answerTimeoutMs);
    try {
      const answer = await agents.get(nodeEndpoint(node, name), {
        method: 'POST',
        path: `/logEvents/${kind}`,
        headers: { 'content-type': 'application/x-ndjson' },
        body: Buffer.from(body.join('')),
        signal: signal ? AbortSignal.any([signal, late]) : late,
      });
      answer.resume();
      chosen = name;
    } catch (error) {
      const next = ready[(ready.indexOf(node) + 1) % ready.length];
      chosen = next?.metadata?.name;
      throw error;
    }
  };
}

function isReady({ status }: Node): boolean {
  return status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true;
}

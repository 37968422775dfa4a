import type { Glance, NodeRoom } from '../api/cluster.ts';
import { RoomBar } from '../parts/room-bar.tsx';
import { formatRoute } from '../route.ts';
import { formatBytes, formatCores } from '../text/quantity.ts';

interface NodesProps {
  readonly glance: Glance;
  readonly title: string;
  /** Whether to also show the requested, used and remaining amounts of CPU and memory as text. */
  readonly isWhole?: boolean;
  readonly most?: number;
}

/** Lists the first `most` nodes of the summary: those that are not ready, then the fullest. */
export function Nodes({ glance, title, isWhole = false, most }: NodesProps) {
  const { nodeCount = 0 } = glance;
  const nodes = (glance.nodes ?? []).slice(0, most);
  return (
    <section class="card">
      <h2>{title}</h2>
      {nodeCount === 0 && <p class="muted">There are no nodes. Pods stay Pending until a node joins.</p>}
      <ul class="nodes">
        {nodes.map((node) => (
          <li key={node.name}>
            <a href={formatRoute({ page: 'object', kind: 'nodes', namespace: '', name: node.name })}>{node.name}</a>
            <State node={node} />
            <RoomBar label="CPU" room={node.cpu} format={formatCores} unit="cores" isWhole={isWhole} />
            <RoomBar label="Memory" room={node.memory} format={formatBytes} isWhole={isWhole} />
            <RoomBar label="Pods" room={node.pods} format={String} isWhole={false} />
          </li>
        ))}
      </ul>
      {nodes.some(({ cpu }) => cpu.requested !== undefined) && (
        <p class="muted more">The wide bar shows requests, and the thin bar shows usage.</p>
      )}
      {nodeCount > nodes.length && (
        <p class="more">
          <a href="/ui/list/nodes">All {nodeCount.toLocaleString('en')} nodes</a>
        </p>
      )}
    </section>
  );
}

function State({ node: { problem, isCordoned } }: { node: NodeRoom }) {
  if (problem) return <span class="bad">{problem}</span>;
  return isCordoned ? <span class="busy">cordoned</span> : <span class="good">ready</span>;
}

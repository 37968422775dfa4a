/** Builds the manual's sizing table from the measured clusters. It has no side effects. */
import { objectCost, objectsPrefix } from '../../src/server/space/object-cost.ts';
import { memoryPerHeapByte } from '../../src/server/space/space-limit.ts';
import { reservedBytes } from '../../src/store/quota.ts';
import { formatNumber, type Measure, median, ownName, type Section } from './figures.ts';
import { idleCpu, peakMemory } from './loads/cluster.ts';

/**
 * The safety factor. It multiplies the measured peak, or the memory that a master needs to accept writes at this size
 * if that is larger.
 */
const headroom = 1.25;
/** The approximate sizes of a stored pod and a stored node in the cluster benchmark. */
const podBytes = 3_600;
const nodeBytes = 4_000;
const eventsPerPod = 4;

const costOf = (kind: string, bytes: number) => objectCost(`${objectsPrefix}core/${kind}/name`, bytes).heapBytes;

/** `sections` is keyed by name. Only cluster sections, such as `100x3000`, produce rows. */
export function sizingTable(sections: Readonly<Record<string, Section>>): string {
  const rows = Object.entries(sections).flatMap(([name, { figures }]) => {
    const [nodes, pods] = name.split('x').map(Number);
    const [peak, idle] = [peakMemory, idleCpu].map(
      (measure: Measure) => figures.find((figure) => figure.name === measure.name)?.samples[ownName],
    );
    if (!nodes || !pods || !peak || !idle) return [];
    const peakMiB = Math.max(...peak);
    const objectBytes =
      pods * (costOf('pods', podBytes) + eventsPerPod * costOf('events', 0)) + nodes * costOf('nodes', nodeBytes);
    const neededBytes = Math.max(peakMiB * 2 ** 20, reservedBytes + memoryPerHeapByte * objectBytes);
    const cells = [nodes, pods].map(formatNumber);
    cells.push(`${formatNumber(peakMiB)} MiB`, `${Math.round(median(idle))} %`);
    return [`| ${cells.join(' | ')} | ${Math.ceil((headroom * neededBytes) / 2 ** 30)} GiB |`];
  });
  const head = '| Nodes | Pods | Peak anonymous memory | Idle CPU, of one core | Memory for each master |';
  return [head, '| --- | --- | --- | --- | --- |', ...rows].join('\n');
}

/**
 * `trimast explain POD`: shows for every node which scheduler plugin rejects the pod, or how each plugin scores the
 * node.
 */
import type { Event, PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import type {
  DeviceClass,
  DeviceTaintRule,
  ResourceClaim,
  ResourceSlice,
} from '../../api/generated/types/resource-v1.ts';
import type { CSIDriver, CSINode, CSIStorageCapacity, StorageClass } from '../../api/generated/types/storage-v1.ts';
import { deviceTaintRules } from '../../api/meta/device-taints.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { parseKey } from '../../client/object-cache.ts';
import type { ApiClient } from '../../client/types.ts';
import { type ExplainedNode, explainPod } from '../../scheduler/explain.ts';
import type { ListedDevices } from '../../scheduler/plugins/dynamic-resources/device-view.ts';
import { toPodInfo } from '../../scheduler/pod-info.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { listAll } from '../api/list-all.ts';
import { schedulerRules } from '../api/scheduler-rules.ts';
import { CliError } from '../cli-error.ts';
import { renderTable } from '../render-table.ts';

export interface ExplainOptions extends ApiOptions {
  readonly output?: string | undefined;
}

export async function explain(typed: string, options: ExplainOptions): Promise<void> {
  const { output } = options;
  if (output !== undefined && output !== 'json') {
    throw new CliError(`--output ${output}: expected json`, { exitCode: 2 });
  }
  await withSession(options, async ({ client, namespace }) => {
    const { namespace: named = namespace, name } = parseKey(typed.replace(/^pods?\//, ''));
    const pod = await client.get<Pod>(resources.pods, { namespace: named, name });
    const [rules, nodes, pods, namespaces, services, claims, volumes, storageClasses, drivers, capacities, csiNodes] =
      await Promise.all([
        schedulerRules(client, (note) => process.stderr.write(`${note}\n`)),
        listAll(client, resources.nodes),
        listAll(client, resources.pods),
        listAll(client, resources.namespaces),
        listAll(client, resources.services),
        listAll<PersistentVolumeClaim>(client, resources.persistentVolumeClaims),
        listAll<PersistentVolume>(client, resources.persistentVolumes),
        listAll<StorageClass>(client, resources.storageClasses),
        listAll<CSIDriver>(client, resources.csiDrivers),
        listAll<CSIStorageCapacity>(client, resources.csiStorageCapacities),
        listAll<CSINode>(client, resources.csiNodes),
      ]);
    const storage = { claims, volumes, storageClasses, drivers, capacities, csiNodes };
    const { deviceClaims, extendedRequests } = toPodInfo(pod).shape;
    const devices = deviceClaims.length + extendedRequests.length > 0 ? await listDevices(client) : undefined;
    const explanation = explainPod(pod, { nodes, pods, namespaces, services, storage, devices }, rules);
    const nodeGroups = pod.spec?.nodeName ? undefined : await saidByNodeGroups(client, pod);
    if (output) {
      process.stdout.write(`${JSON.stringify({ ...explanation, ...(nodeGroups && { nodeGroups }) }, undefined, 2)}\n`);
      return;
    }
    const summary = [explanation.summary, nodeGroups && `Node groups: ${nodeGroups}.`].filter(Boolean).join('\n');
    process.stdout.write(`${summary}\n\n${table(explanation.nodes)}`);
  });
}

async function listDevices(client: ApiClient): Promise<ListedDevices> {
  // Older API servers lack these kinds.
  const noneIfAbsent = (error: unknown) => {
    if (isReason(error, 'NotFound')) return [];
    throw error;
  };
  const [claims, classes, slices, rules] = await Promise.all([
    listAll<ResourceClaim>(client, resources.resourceClaims).catch(noneIfAbsent),
    listAll<DeviceClass>(client, resources.deviceClasses).catch(noneIfAbsent),
    listAll<ResourceSlice>(client, resources.resourceSlices).catch(noneIfAbsent),
    listAll<DeviceTaintRule>(client, deviceTaintRules).catch(noneIfAbsent),
  ]);
  return { claims, classes, slices, rules };
}

/**
 * Returns the node group controller's latest event for the pod, which says whether a node is being added. Undefined if
 * there is none.
 */
async function saidByNodeGroups(client: ApiClient, { metadata }: Pod): Promise<string | undefined> {
  const { namespace, uid } = metadata!;
  const { items } = await client.list<Event>(resources.events, {
    namespace,
    fieldSelector: `involvedObject.uid=${uid},source=node-group-controller`,
  });
  const time = ({ lastTimestamp }: Event) => String(lastTimestamp ?? '');
  return items.sort((a, b) => (time(a) < time(b) ? 1 : -1))[0]?.message;
}

function table(nodes: readonly ExplainedNode[]): string {
  if (nodes.length === 0) return '';
  const rows = nodes.map((node) => {
    if ('refusedBy' in node) return [node.name, '-', `${node.refusedBy}: ${node.reasons.join(', ')}`];
    const parts = Object.entries(node.scores).map(([plugin, score]) => `${plugin} ${Math.round(score)}`);
    return [node.name, String(Math.round(node.score)), parts.join(', ')];
  });
  return renderTable([['NODE', 'SCORE', 'WHY'], ...rows]);
}

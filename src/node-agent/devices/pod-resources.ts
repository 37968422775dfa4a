/**
 * The pod-resources API (v1), from which monitoring agents and network plugins learn which container has which device.
 */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { PodResourcesLister } from '../../gen/kubernetes/podresources/v1/api_pb.ts';
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/index.ts';
import type { Logger } from '../../lib/logger.ts';
import { isSidecar, type WantedPod } from '../pod/types.ts';
import type { DynamicResources } from './dra/index.ts';
import type { DevicePlugins } from './plugins/index.ts';
import type { NodeAccess } from './types.ts';
import { unary, unaryServer } from './unary-server.ts';
import type { SocketServer } from './unix-listener.ts';

export interface PodResourceSources extends Pick<NodeAccess, 'activePods' | 'exclusiveCpus'> {
  /**
   * `plugins` and `claims` return undefined until the code for device plugins or DRA, respectively, has been loaded.
   */
  plugins(): DevicePlugins | undefined;
  claims(): DynamicResources | undefined;
}

export function podResourcesServer(sources: PodResourceSources, logger: Logger): SocketServer {
  const { list, get, getAllocatableResources } = PodResourcesLister.method;
  const methods = [
    unary(list, () => ({ podResources: sources.activePods().map((pod) => ofPod(pod, sources)) })),
    unary(get, ({ podName, podNamespace }) => {
      const pod = sources
        .activePods()
        .findLast(({ metadata }) => metadata.name === podName && metadata.namespace === podNamespace);
      if (!pod) throw new GrpcError(grpcStatus.notFound, `pod ${podName} in namespace ${podNamespace} not found`);
      return { podResources: ofPod(pod, sources) };
    }),
    unary(getAllocatableResources, () => ({
      devices: [...(sources.plugins()?.resources ?? [])].flatMap(([resource, { devices, isConnected }]) =>
        [...devices].flatMap(([id, { isHealthy }]) =>
          isConnected && isHealthy ? ofDevice(resource, id, sources) : [],
        ),
      ),
      cpuIds: (sources.exclusiveCpus?.allocatable() ?? []).map(BigInt),
    })),
  ];
  return unaryServer(methods, logger);
}

function ofPod(pod: WantedPod, sources: PodResourceSources) {
  const { metadata, spec } = pod;
  const containers = [...(spec.initContainers ?? []).filter(isSidecar), ...spec.containers];
  return {
    name: metadata.name,
    namespace: metadata.namespace,
    containers: containers.map((container) => ofContainer(pod, container, sources)),
  };
}

function ofContainer(pod: WantedPod, container: Container, sources: PodResourceSources) {
  const assignments = sources.plugins()?.assignments(pod, container) ?? [];
  const byClaim = Map.groupBy(sources.claims()?.used(pod, container) ?? [], ({ claim }) => claim);
  return {
    name: container.name,
    devices: assignments.flatMap(({ resource, ids }) => ids.map((id) => ofDevice(resource, id, sources))),
    cpuIds: (sources.exclusiveCpus?.ofContainer(pod.metadata.uid, container.name) ?? []).map(BigInt),
    dynamicResources: [...byClaim].map(([claim, uses]) => ({
      claimName: claim.name,
      claimNamespace: claim.namespace,
      claimResources: [...new Set(uses.flatMap(({ devices }) => devices))].map((one) => ({
        driverName: one.driver,
        poolName: one.pool,
        deviceName: one.device,
        ...(one.shareId !== undefined && { shareId: one.shareId }),
        cdiDevices: one.cdiDevices.map((name) => ({ name })),
      })),
    })),
  };
}

/** Builds the entry for one device. Devices are not grouped, because each has its own topology. */
function ofDevice(resourceName: string, id: string, sources: PodResourceSources) {
  const numaNodes = sources.plugins()?.resources.get(resourceName)?.devices.get(id)?.numaNodes ?? [];
  const nodes = numaNodes.map((node) => ({ ID: BigInt(node) }));
  return { resourceName, deviceIds: [id], ...(nodes.length > 0 && { topology: { nodes } }) };
}

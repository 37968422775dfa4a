/**
 * A fake CSI driver for controller tests. It responds from a table and records every call except capability queries.
 */
import { create, type MessageInitShape, toJson } from '@bufbuild/protobuf';
import type { Node } from '../../../api/generated/types/core-v1.ts';
import { resources } from '../../../api/types.ts';
import type { FakeApiClient } from '../../../client/testing/fake-api-client.ts';
import {
  ControllerServiceCapability_RPC_Type as ControllerCan,
  PluginCapability_Service_Type as PluginCan,
} from '../../../gen/csi/v1/csi_pb.ts';
import { RpcError } from '../../../lib/grpc/rpc-error.ts';
import type { CallDriver } from '../drivers/call-driver.ts';

export const driverName = 'disks.example.com';
export const rackLabel = 'example.com/rack';

type Answer = (request: object) => object;

export class FakeStorage {
  readonly calls: { readonly method: string; readonly node: string; readonly request: unknown }[] = [];
  readonly answers: Record<string, Answer> = {
    GetPluginCapabilities: () => ({
      capabilities: [PluginCan.CONTROLLER_SERVICE, PluginCan.VOLUME_ACCESSIBILITY_CONSTRAINTS].map((type) => ({
        type: { case: 'service', value: { type } },
      })),
    }),
    ControllerGetCapabilities: () => ({
      capabilities: [
        ControllerCan.CREATE_DELETE_VOLUME,
        ControllerCan.PUBLISH_UNPUBLISH_VOLUME,
        ControllerCan.EXPAND_VOLUME,
        ControllerCan.MODIFY_VOLUME,
        ControllerCan.CLONE_VOLUME,
        ControllerCan.CREATE_DELETE_SNAPSHOT,
        ControllerCan.LIST_SNAPSHOTS,
      ].map((type) => ({ type: { case: 'rpc', value: { type } } })),
    }),
  };

  /** Returns a handler that fails with this gRPC error. */
  static refuse(code: number, details: string): Answer {
    return () => {
      throw new RpcError(code, details);
    };
  }

  readonly call: CallDriver = async ({ node }, method, request) => {
    const message = create(method.input, request);
    if (!method.name.includes('Capabilities'))
      this.calls.push({ method: method.name, node, request: toJson(method.input, message) });
    const answer = this.answers[method.name];
    return create(method.output, (answer?.(message) ?? {}) as MessageInitShape<typeof method.output>);
  };

  get methods(): string[] {
    return this.calls.map(({ method }) => method);
  }
}

/** Gives each node its own topology, as if its volumes were on a local disk. */
export function useOwnDisks(client: FakeApiClient): void {
  for (const { metadata } of client.all<Node>(resources.nodes))
    client.change<Node>(resources.nodes, { name: metadata!.name! }, (node) => {
      node.metadata!.labels = { [rackLabel]: metadata!.name! };
    });
}

/** Seeds ready nodes with the driver, each in the rack `rack-NAME`. */
export function seedNodes(client: FakeApiClient, ...names: string[]): void {
  for (const name of names) {
    const node: Node = {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, labels: { [rackLabel]: `rack-${name}` } },
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    };
    client.seed(resources.nodes, node);
    const drivers = [{ name: driverName, nodeID: `id-${name}`, topologyKeys: [rackLabel] }];
    client.seed(resources.csiNodes, { metadata: { name }, spec: { drivers } } as object);
  }
}

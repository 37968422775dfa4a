/** A node's requirements on its host's network. The network components do the repairs. */
import type { HostPort } from '../../network/pods/host-ports.ts';
import { portMappings } from '../pod/sandbox-spec.ts';
import type { Requirement, SandboxState } from './requirement.ts';

const intervalMs = 5_000;

export interface HostNetwork {
  /** Hands the host's current resolvers to the cluster DNS. Returns whether it needs one and has none. */
  followResolvers(): boolean;
  /** Returns the forwarding sysctls that are turned off, and has them turned on again. */
  checkForwarding(): readonly string[];
  /** The error of the last attempt to configure routes, devices and CNI, if it failed. */
  podNetworkFailure(): string | undefined;
  /** The nftables tables whose last update failed. */
  staleTables(): readonly { readonly table: string; readonly error: string }[];
  /** `isComplete` is false while the ports of some pods are not known yet. */
  setHostPorts(ports: readonly HostPort[], isComplete: boolean): void;
}

export function resolvers(network: Pick<HostNetwork, 'followResolvers'>): Requirement {
  const message =
    'The host has no DNS server, so pods cannot resolve names outside the cluster. Add a nameserver to its resolv.conf, or set "dns.servers" in agent.json; an empty list means that none is needed.';
  return {
    name: 'resolvers',
    intervalMs,
    reconcile: () => (network.followResolvers() ? { reason: 'NoUpstreamDns', message } : undefined),
  };
}

export function forwarding(network: Pick<HostNetwork, 'checkForwarding'>): Requirement {
  return {
    name: 'forwarding',
    intervalMs,
    reconcile() {
      const off = network.checkForwarding();
      if (off.length === 0) return undefined;
      const message = `IP forwarding stays off, which disconnects the pods. Set ${off.join(' and ')} to 1 on the host, and stop any program that resets it.`;
      return { reason: 'ForwardingDisabled', message };
    },
  };
}

export function podNetwork(network: Pick<HostNetwork, 'podNetworkFailure'>): Requirement {
  return {
    name: 'pod network',
    intervalMs,
    reconcile() {
      const error = network.podNetworkFailure();
      if (error === undefined) return undefined;
      const message = `The agent cannot configure the pod network, so pods may not reach other nodes. It keeps trying; fix this error on the host: ${error}`;
      return { reason: 'PodNetworkFailing', message };
    },
  };
}

export function networkRules(network: Pick<HostNetwork, 'staleTables'>): Requirement {
  return {
    name: 'network rules',
    intervalMs,
    reconcile() {
      const stale = network.staleTables();
      if (stale.length === 0) return undefined;
      const tables = stale.map(({ table }) => table).join(', ');
      const message = `The network rules are out of date, because the agent cannot update nftables (${tables}). It keeps trying; fix this error on the host: ${stale[0]!.error}`;
      return { reason: 'NetworkRulesStale', message };
    },
  };
}

/** Takes the addresses from the runtime instead of the API, so that they are right while no master is reachable. */
export function hostPorts(
  network: Pick<HostNetwork, 'setHostPorts'>,
  sandboxes: () => readonly SandboxState[] | undefined,
  areAssignmentsKnown: () => boolean,
): Requirement {
  return {
    name: 'host ports',
    intervalMs,
    followsPods: true,
    reconcile() {
      const all = sandboxes();
      if (!all) return undefined;
      const ports = all.flatMap(({ pod, ips }) =>
        portMappings(pod).flatMap((mapping) => ips.map((podIp) => ({ ...mapping, podIp }))),
      );
      const isComplete = areAssignmentsKnown() && all.every(({ isObserved }) => isObserved);
      network.setHostPorts(ports, isComplete);
      return undefined;
    },
  };
}

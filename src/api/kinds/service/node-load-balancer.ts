/**
 * The conditions through which masters and agents coordinate a LoadBalancer Service that is served on the nodes' own
 * addresses. No I/O.
 *
 * The leader grants ports in a condition of the Service's status, which the Service's author cannot write. Each agent
 * serves the granted ports that are free on its host, and reports the outcome in a condition of its Node. Both messages
 * are read by people and by programs, so their format is fixed here:
 *
 *     Service  Ports: TCP/80, TCP/443. Virtual address: 192.0.2.10.
 *     Node     Ports: TCP/443. In use by a program of the host: TCP/80. In use as a hostPort: UDP/53.
 */
import type { Node, NodeCondition, Service } from '../../generated/types/core-v1.ts';

export const nodeBalancerClass = 'trimast.io/node';
export const grantCondition = 'NodeLoadBalancer';
export const reportCondition = 'LoadBalancerPortConflict';

export interface Grant {
  /** Formatted by {@link portName}. */
  readonly ports: readonly string[];
  readonly virtualAddress?: string | undefined;
}

export type PortUser = 'program' | 'hostPort';

export interface PortReport {
  readonly served: readonly string[];
  readonly inUse: Readonly<Record<PortUser, readonly string[]>>;
}

export const portUsers = { program: 'by a program of the host', hostPort: 'as a hostPort' } as const;

/** Formats a port as protocol and number, such as `TCP/80`. */
export function portName({ protocol, port }: { protocol?: string | undefined; port: number }): string {
  return `${protocol ?? 'TCP'}/${port}`;
}

export function portsIn(text: string): string[] {
  return text.match(/\b(?:TCP|UDP|SCTP)\/\d+\b/g) ?? [];
}

export function grantMessage({ ports, virtualAddress }: Grant): string {
  return `Ports: ${ports.join(', ')}.${virtualAddress ? ` Virtual address: ${virtualAddress}.` : ''}`;
}

/**
 * Returns the Service's grant: the granted ports that are still in its spec, and its virtual address, if any. Returns
 * undefined unless the Service is a LoadBalancer whose grant condition is True.
 */
export function grantOf({ spec, status }: Service): Grant | undefined {
  const condition = status?.conditions?.find(({ type }) => type === grantCondition);
  if (spec?.type !== 'LoadBalancer' || condition?.status !== 'True') return undefined;
  const message = condition.message ?? '';
  const present = new Set(spec.ports?.map(portName));
  const virtualAddress = /Virtual address: ([\da-f:.]+)\.$/i.exec(message)?.[1];
  return {
    ports: section(message, 'Ports').filter((port) => present.has(port)),
    virtualAddress,
  };
}

export function reportToCondition({ served, inUse }: PortReport): NodeCondition {
  const conflicts = (['program', 'hostPort'] as const)
    .filter((user) => inUse[user].length > 0)
    .map((user) => `In use ${portUsers[user]}: ${inUse[user].join(', ')}.`);
  return {
    type: reportCondition,
    status: conflicts.length > 0 ? 'True' : 'False',
    reason: conflicts.length > 0 ? 'PortInUse' : 'NoConflict',
    message: [`Ports: ${served.join(', ') || 'none'}.`, ...conflicts].join(' '),
  };
}

/**
 * Parses the port report in a Node's condition. A node that has never reported, such as one with an older agent, counts
 * as serving no ports.
 */
export function reportOf({ status }: Node): PortReport {
  const message = status?.conditions?.find(({ type }) => type === reportCondition)?.message ?? '';
  const usedBy = (user: PortUser) => section(message, `In use ${portUsers[user]}`);
  return { served: section(message, 'Ports'), inUse: { program: usedBy('program'), hostPort: usedBy('hostPort') } };
}

function section(message: string, title: string): string[] {
  return portsIn(new RegExp(`${title}: ([^.]*)`).exec(message)?.[1] ?? '');
}

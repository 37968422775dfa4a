/** Defines the probes that `trimast net check` runs inside a network namespace, and prints their results. */
import { fileURLToPath } from 'node:url';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { NetworkView } from '../../network/view.ts';
import { CliError } from '../cli-error.ts';
import { tryRun } from '../host/run.ts';
import { renderTable } from '../render-table.ts';
import type { Probe, ProbeResult } from './probe.ts';

/** A port on which a pod is unlikely to listen. A refused connection proves that packets arrive. */
const closedPort = 1;
const probeScript = fileURLToPath(new URL('./probe.ts', import.meta.url));

export interface CheckedNode {
  readonly name: string;
  readonly address: string;
  /** The port of the node's agent. */
  readonly port: number;
}

export interface Place {
  readonly name: string;
  /** The network namespace to probe from. Undefined means this process's own. */
  readonly netns: string | undefined;
}

/**
 * Returns probes for every node, for one suitable pod per node, and for the DNS and `kubernetes` Services if they
 * exist.
 */
export function probesOf(nodes: readonly CheckedNode[], view: NetworkView, clusterDomain: string): Probe[] {
  return nodes.flatMap((node) => targets(node, view)).concat(services(view, clusterDomain));
}

export function podOn(node: string, view: NetworkView): Pod | undefined {
  return [...view.pods.values()].find((candidate) => isOpen(candidate, node, view));
}

function targets({ name, address, port }: CheckedNode, view: NetworkView): Probe[] {
  const node: Probe = { name, kind: 'tcp', address, port };
  const podAddress = podOn(name, view)?.status?.podIP;
  if (podAddress === undefined) return [node];
  return [node, { name: `pod on ${name}`, kind: 'tcp', address: podAddress, port: closedPort, mayRefuse: true }];
}

/**
 * Whether the pod is running on the node with its own IP address, in a namespace without network policies, so that a
 * timeout means a fault.
 */
function isOpen({ metadata, spec, status }: Pod, node: string, view: NetworkView): boolean {
  const hasPolicies = [...view.policies.values()].some((policy) => policy.metadata?.namespace === metadata?.namespace);
  return (
    spec?.nodeName === node && !spec.hostNetwork && status?.phase === 'Running' && Boolean(status.podIP) && !hasPolicies
  );
}

function services(view: NetworkView, clusterDomain: string): Probe[] {
  const dns = view.services.get('kube-system/kube-dns')?.spec?.clusterIP;
  const kubernetes = view.services.get('default/kubernetes')?.spec?.clusterIP;
  const query = `kubernetes.default.svc.${clusterDomain}`;
  return [
    ...(dns === undefined ? [] : [{ name: 'DNS', kind: 'dns' as const, address: dns, port: 53, query }]),
    ...(kubernetes ? [{ name: 'Service kubernetes', kind: 'tcp' as const, address: kubernetes, port: 443 }] : []),
  ];
}

export async function probeFrom({ netns }: Place, probes: readonly Probe[]): Promise<ProbeResult[]> {
  const [program, ...args] = [
    ...(netns === undefined ? [] : ['nsenter', `--net=${netns}`]),
    ...[process.execPath, probeScript, JSON.stringify(probes)],
  ];
  const { exitCode, stdout, stderr } = await tryRun(program!, args);
  if (exitCode === 0) return JSON.parse(stdout) as ProbeResult[];
  return probes.map(({ name }) => ({ name, problem: stderr.trim().split('\n').at(-1) ?? 'the probe did not run' }));
}

/** Prints the results as a table, and returns the number of failed probes. */
export function printMatrix(
  corner: string,
  columns: readonly string[],
  rows: readonly { readonly name: string; readonly results: readonly ProbeResult[] }[],
): number {
  const cells = rows.map(({ name, results }) => [name, ...results.map(cell)]);
  process.stdout.write(renderTable([[corner, ...columns], ...cells]));
  return rows.flatMap(({ results }) => results).filter(({ problem }) => problem !== undefined).length;
}

/** @throws CliError if any probe failed */
export function judge(failed: number, all: number): void {
  if (failed === 0) return;
  throw new CliError(
    `${failed} of ${all} probes failed; to trace the path of a packet, run "trimast net explain TARGET --from POD"`,
  );
}

function cell({ ms, problem }: ProbeResult): string {
  return problem ?? `${ms!.toFixed(1)} ms`;
}

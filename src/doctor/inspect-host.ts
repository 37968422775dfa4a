/**
 * Measures this host. API callers cannot choose the probe targets, which come from the member's own view of the
 * cluster.
 */
import type { Node } from '../api/generated/types/core-v1.ts';
import { inspectFirewalls } from '../network/firewall/detect.ts';
import type { FirewallStatus } from '../network/firewall/types.ts';
import { neighbourOf } from '../network/neighbours.ts';
import type { EncryptionStatus } from '../network/wireguard/status.ts';
import { readCertificates } from './checks/certificates.ts';
import { measureDisk } from './checks/disk.ts';
import { readLink } from './checks/mtu.ts';
import { probePath } from './probe-path.ts';
import type { BackupFacts, Finding, HostReport, Member, Target } from './types.ts';

/**
 * The maximum number of nodes that one member probes. In a larger cluster, each member probes the nodes whose names
 * sort next after its own.
 */
export const maxProbedNodes = 64;
export const measurementTimeoutMs = 20_000;

export interface Host extends Member {
  readonly dataDir: string;
  readonly certificateFiles?: readonly string[];
  readonly targets?: () => Promise<readonly Target[]>;
  readonly firewall?: () => Promise<FirewallStatus>;
  readonly encryption?: () => EncryptionStatus;
  readonly backups?: () => Promise<BackupFacts>;
}

/** Concurrent calls share each measurement, so a hanging disk blocks only one thread however many requests arrive. */
export function createInspector(host: Host): () => Promise<HostReport> {
  const { role, name, address } = host;
  const running = new Map<Finding['check'], Promise<unknown>>();
  return async () => {
    const askedAtMs = Date.now();
    const errors: Partial<Record<Finding['check'], string>> = {};
    async function measure<T>(check: Finding['check'], work: (() => Promise<T>) | undefined): Promise<T | undefined> {
      if (!work) return undefined;
      if (!running.has(check))
        running.set(
          check,
          work().finally(() => running.delete(check)),
        );
      const late = Promise.withResolvers<never>();
      const timer = setTimeout(
        late.reject,
        measurementTimeoutMs,
        new Error(`no result after ${measurementTimeoutMs / 1000} s`),
      );
      try {
        return await Promise.race([running.get(check) as Promise<T>, late.promise]);
      } catch (error) {
        errors[check] = (error as Error).message;
        return undefined;
      } finally {
        clearTimeout(timer);
      }
    }
    const [disk, firewall, certificates, backups, paths, link] = await Promise.all([
      measure('disk', () => measureDisk(host.dataDir)),
      measure('firewall', host.firewall ?? firewallWithoutPods),
      measure('certificates', () => readCertificates(host.certificateFiles ?? [])),
      measure('backups', host.backups),
      measure('ports', async () => Promise.all(distinct((await host.targets?.()) ?? []).map((it) => probePath(it)))),
      measure('mtu', () => readLink(address)),
    ]);
    const encryption = host.encryption?.();
    const answeredAtMs = Date.now();
    return {
      role,
      name,
      address,
      disk,
      firewall,
      encryption,
      certificates,
      backups,
      paths,
      link,
      errors,
      askedAtMs,
      answeredAtMs,
    };
  };
}

export function nodeTargets(nodes: Iterable<Node>, ownName: string): Target[] {
  const all = [...nodes].flatMap((node) => neighbourOf(node) ?? []).sort((a, b) => (a.name < b.name ? -1 : 1));
  const ring = [...all.filter(({ name }) => name > ownName), ...all.filter(({ name }) => name <= ownName)];
  return distinct(ring.map(({ host, port }) => ({ host, port }))).slice(0, maxProbedNodes);
}

/** `address` is `host:port` or `[host]:port`. */
export function targetAt(address: string): Target {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon).replace(/^\[|\]$/g, ''), port: Number(address.slice(colon + 1)) };
}

function distinct(targets: readonly Target[]): Target[] {
  const valid = targets.filter(({ host, port }) => host !== '' && port > 0 && port < 2 ** 16);
  return [...new Map(valid.map((target) => [JSON.stringify(target), target])).values()];
}

async function firewallWithoutPods(): Promise<FirewallStatus> {
  // Ignores the error unless running as root, because a master that runs as its own user cannot read the firewall
  // rules. The rules only refine the advice for a closed port.
  const firewalls = await inspectFirewalls().catch((error: unknown) => {
    if (process.getuid?.() === 0) throw error;
    return [];
  });
  return { firewalls, ranges: [] };
}

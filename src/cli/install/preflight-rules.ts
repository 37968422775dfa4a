/** Checks whether this host can be set up. Each problem is one line that says what to do. Pure. */
import { isIP, isIPv6 } from 'node:net';
import { rangeProblem } from '../../server/check-ranges.ts';
import { dnsService } from '../../server/dns-service.ts';
import { nameProblem } from '../../server/join/judge-machine.ts';
import { overlap, parseCidr } from '../host/cidr.ts';
import type { MachineFacts } from './facts.ts';

const gib = 2 ** 30;
/**
 * A master needs space for the log, snapshots and values of a small cluster, and a worker for images and writable
 * layers.
 */
const neededBytes = { master: 2 * gib, worker: 4 * gib } as const;
export const nodeMaskSize = { ipv4: 24 } as const;

export interface Roles {
  readonly master: boolean;
  readonly worker: boolean;
}

/** Returns a problem unless the host runs Linux and the user is root. */
export function rightsProblem({ platform, isRoot }: Pick<MachineFacts, 'platform' | 'isRoot'>, command: string) {
  if (platform !== 'linux')
    return `this host runs ${platform}, but the machines of a cluster must run Linux; to try Trimast here, create a local cluster with "trimast up"`;
  return isRoot ? undefined : `only root may set up a machine: run "sudo trimast ${command}"`;
}

/** `launcher` is the path that systemd will start. */
export function launcherProblem(launcher: string): string | undefined {
  const [, folder] = /^((?:\/var)?\/tmp)\//.exec(launcher) ?? [];
  return (
    folder &&
    `trimast is installed in ${folder}, which is temporary and hidden from services: move it, for example to /opt`
  );
}

export function presentProblem({ isMaster, isWorker }: Pick<MachineFacts, 'isMaster' | 'isWorker'>, roles: Roles) {
  if (isMaster && roles.master)
    return 'this machine is a master already: see "trimast status". If its cluster was restored or recovered on another machine, run "trimast reset --master-only" first. To use this machine in another cluster, run "trimast leave" and "trimast reset"';
  if (isWorker && roles.worker)
    return 'this machine is a worker already. To use it in another cluster, run "trimast leave" and "trimast reset"';
  return undefined;
}

/** Checks the host's name, address, free space and tools for these roles. */
export function machineProblem(facts: MachineFacts, roles: Roles, name: string, address: string | undefined) {
  const wrongName = nameProblem(name);
  if (wrongName !== undefined) return wrongName;
  const own = facts.addresses.map((one) => one.address);
  if (address === undefined) return 'this machine has only loopback or link-local addresses: connect it to a network';
  if (!own.includes(address))
    return `${address} is not an address of this machine, which has ${own.join(', ') || 'none'}: use --address with one of its own addresses`;
  const needed = (roles.master ? neededBytes.master : 0) + (roles.worker ? neededBytes.worker : 0);
  if (facts.freeBytes < needed)
    return `${facts.stateDir} has ${inGib(facts.freeBytes)} GiB free, and at least ${inGib(needed)} are needed: free some space, or mount a larger disk there`;
  return roles.worker ? toolsProblem(facts) : undefined;
}

/** The RPMs whose names differ from those of the Debian packages. */
const rpmNames: Readonly<Record<string, string>> = {
  conntrack: 'conntrack-tools',
  iproute2: 'iproute',
  mount: 'util-linux',
};

export function usesDnf(isInstalled: (program: string) => unknown): boolean {
  return Boolean(isInstalled('dnf')) && !isInstalled('apt-get');
}

function dnfCommand(debianPackages: readonly string[]): string {
  return `dnf install ${[...new Set(debianPackages.map((name) => rpmNames[name] ?? name))].join(' ')}`;
}

function toolsProblem({ missing, hasDnf }: Pick<MachineFacts, 'missing' | 'hasDnf'>): string | undefined {
  const programs = Object.keys(missing);
  if (programs.length === 0) return undefined;
  if (hasDnf)
    return `a worker needs ${programs.join(', ')}. With a repository that has containerd enabled, run: ${dnfCommand(Object.values(missing))}`;
  const packages = [...new Set(Object.values(missing))].join(' ');
  return `a worker needs ${programs.join(', ')}. On Debian or Ubuntu, run: apt-get install --no-install-recommends ${packages}`;
}

/**
 * Returns a warning if the programs that format and attach volumes are missing. A node works without them, but claims
 * of the default class stay Pending on it.
 */
export function volumeToolsWarning(isInstalled: (program: string) => boolean): string | undefined {
  const packages = { 'mkfs.ext4': 'e2fsprogs', losetup: 'mount' };
  const missing = Object.entries(packages).filter(([program]) => !isInstalled(program));
  if (missing.length === 0) return undefined;
  const [programs, names] = [missing.map(([program]) => program), missing.map(([, name]) => name)];
  const command = usesDnf(isInstalled) ? dnfCommand(names) : `apt-get install ${names.join(' ')}`;
  return `volumes of the default class need ${programs.join(' and ')}: ${command}`;
}

const inGib = (bytes: number) => (bytes / gib).toFixed(1);

export interface Ranges {
  readonly podCidr: string;
  readonly serviceCidr: string;
}

const usual = { podCidr: '10.128.0.0/16', serviceCidr: '10.96.0.0/16' } as const;
/** The alternatives if the default ranges are in use on this host's network. */
const others = {
  podCidr: ['10.244.0.0/16', '10.160.0.0/16', '172.20.0.0/16', '192.168.0.0/17'],
  serviceCidr: ['10.97.0.0/16', '10.161.0.0/16', '172.21.0.0/16', '192.168.128.0/17'],
} as const;
/** The defaults for hosts with an IPv6 address. */
const usual6 = { podCidr: 'fd00:10:128::/48', serviceCidr: 'fd00:10:96::/112' } as const;
/**
 * Routes with this prefix length or a shorter one, such as a VPN's 10.0.0.0/8, are ignored, because the cluster's range
 * is more specific and wins.
 */
const narrowestIgnoredPrefix = 15;

/**
 * Returns the requested ranges, or else defaults in the IP family of the host's address. For IPv4, it picks an
 * alternative if the default is in use.
 */
export function chooseRanges(
  occupied: readonly string[],
  asked: { readonly [Kind in keyof Ranges]?: string | undefined },
  address: string,
): Ranges {
  if (isIPv6(address))
    return { podCidr: asked.podCidr ?? usual6.podCidr, serviceCidr: asked.serviceCidr ?? usual6.serviceCidr };
  const used = occupied.map(parseCidr).filter(({ prefixLength }) => prefixLength > narrowestIgnoredPrefix);
  const isFree = (range: string) => !used.some((one) => overlap(one, parseCidr(range)));
  const choose = (kind: keyof Ranges) => asked[kind] ?? [usual[kind], ...others[kind]].find(isFree) ?? usual[kind];
  return { podCidr: choose('podCidr'), serviceCidr: choose('serviceCidr') };
}

export interface NetworkRequest extends Ranges {
  readonly address: string;
  readonly clusterDomain: string;
  readonly virtualAddress: string | undefined;
  readonly names: readonly string[];
  readonly nodeCidrMaskSize?: number | undefined;
}

const options = { podCidr: '--pod-cidr', serviceCidr: '--service-cidr', nodeCidrMaskSize: '--pod-cidr' } as const;
const domainName = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$/;

/** Validates the network settings of a new cluster. */
export function networkProblem(request: NetworkRequest, occupied: readonly string[]): string | undefined {
  const {
    podCidr,
    serviceCidr,
    address,
    clusterDomain,
    virtualAddress,
    names,
    nodeCidrMaskSize = nodeMaskSize.ipv4,
  } = request;
  const wrong = rangeProblem({ podCidr, serviceCidr, nodeCidrMaskSize, clusterDomain }, [address]);
  if (wrong) return `${options[wrong.field as keyof typeof options]}: ${wrong.problem}`;
  const found = findOverlap(request, occupied);
  if (found)
    return `${options[found.kind]} ${found.range} overlaps ${found.taken}, to which this machine already has a route: choose another range`;
  if (!domainName.test(clusterDomain))
    return `--cluster-domain "${clusterDomain}" is not a domain name such as cluster.local`;
  if (virtualAddress !== undefined && isIP(virtualAddress) === 0)
    return `--virtual-address "${virtualAddress}" is not an IP address`;
  if (virtualAddress === address)
    return `--virtual-address ${virtualAddress} is this machine's own address: choose a free one in the same subnet, because the virtual address moves to whichever master is the leader`;
  const noName = names.find((name) => isIP(name) === 0 && !domainName.test(name));
  return noName === undefined ? undefined : `--san "${noName}" is neither a host name nor an IP address`;
}

/**
 * Checks that an existing cluster's IPv4 ranges do not overlap the networks of a host that will run pods. Networks of
 * `narrowestIgnoredPrefix` or wider are ignored.
 */
export function overlapProblem(ranges: Ranges, occupied: readonly string[]): string | undefined {
  // Ignores the cluster's DNS address, which a machine that has left this cluster may still have on its loopback
  // interface.
  const own = dnsService(ranges.serviceCidr).spec!.clusterIPs!.map((address) => `${address}/32`);
  const found = findOverlap(
    ranges,
    occupied.filter((range) => !own.includes(range.includes('/') ? range : `${range}/32`)),
  );
  if (!found) return undefined;
  return (
    `the cluster's ${found.kind === 'podCidr' ? 'pod' : 'Service'} range ${found.range} overlaps ${found.taken}, to which this machine already has a route that it would lose: ` +
    'remove or renumber that address or route ("ip route show table all" lists them)'
  );
}

function findOverlap(ranges: Ranges, occupied: readonly string[]) {
  const narrow = occupied.filter((one) => parseCidr(one).prefixLength > narrowestIgnoredPrefix);
  for (const kind of ['podCidr', 'serviceCidr'] as const) {
    for (const range of ranges[kind].split(',').filter((one) => !one.includes(':'))) {
      const taken = narrow.find((one) => overlap(parseCidr(one), parseCidr(range)));
      if (taken) return { kind, range, taken };
    }
  }
  return undefined;
}

export function portsProblem(address: string, busy: readonly number[]): string | undefined {
  if (busy.length === 0) return undefined;
  const ports = busy.length === 1 ? `port ${busy[0]}` : `ports ${busy.join(', ')}`;
  return `${ports} of ${address} ${busy.length === 1 ? 'is' : 'are'} in use: find the process with "ss -ltnp", and stop it (another Kubernetes or etcd?)`;
}

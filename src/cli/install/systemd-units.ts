/**
 * Renders the systemd units of a host's services. Pure; `examples/systemd` holds the output.
 *
 * - The start limit is off. systemd would give up after five quick failures, but a master that waits for a disk or a
 *   network must keep trying.
 * - KillMode=process: pods are children of containerd's shims, and must survive a stop of the agent or containerd.
 * - No RuntimeDirectory: when a service stops, systemd would remove /run/trimast, which holds the pods' mounts.
 * - No StateDirectory: at each start systemd would either lock the master's user out of /var/lib/trimast, or make
 *   that user the owner of everything in it.
 */
import { masterAccountName } from '../../lib/fs/master-account.ts';
import type { MachinePaths } from './machine-paths.ts';

export const serviceNames = ['containerd', 'master', 'agent'] as const;
export type ServiceName = (typeof serviceNames)[number];

export const unitName = (service: ServiceName): string => `trimast-${service}.service`;

interface UnitPlaces {
  /** The absolute path of the launcher. */
  readonly trimast: string;
  readonly containerd: string;
}

const restart = ['Restart=always', 'RestartSec=2'];

/**
 * The units that volumes depend on. systemd stops units in the reverse of their start order, so these keep running
 * until the agent has stopped the pods. The iSCSI units have different names on Debian and RHEL, and those that a host
 * lacks are ignored.
 */
export const storageUnits = [
  'remote-fs.target',
  ...['open-iscsi', 'iscsi', 'iscsi-shutdown', 'iscsid', 'multipathd', 'blk-availability'].map(
    (name) => `${name}.service`,
  ),
];
const afterStorage = `After=${storageUnits.join(' ')}`;
const agentStopTimeout = [
  '# When the host shuts down, the agent gives pods their grace period. Otherwise they keep running.',
  'TimeoutStopSec=360',
];
const header = '# Written by "trimast init" or "trimast join".';

/** Makes the launcher use the cache that root has prepared. */
export const sharedCacheVariable = 'XDG_CACHE_HOME=/var/cache';

/** The unit settings of a master that runs under its own account. */
export interface Unprivileged {
  /** The Linux capabilities that the master needs, in lower case and without `CAP_`. */
  readonly capabilities: readonly string[];
}

export function renderUnit(
  service: ServiceName,
  paths: MachinePaths,
  places: UnitPlaces,
  unprivileged?: Unprivileged,
): string {
  const description = {
    containerd: 'containers of the Trimast node',
    master: 'Trimast control plane',
    agent: 'Trimast node agent',
  };
  // On a host with both roles, the agent starts after the master, so that it can connect at once.
  const after = { containerd: ['local-fs.target'], master: [], agent: [unitName('containerd'), unitName('master')] };
  return section({
    Unit: [
      `Description=${description[service]}`,
      ...(service === 'agent' ? [afterStorage] : []),
      `After=${['network-online.target', 'time-sync.target', ...after[service]].join(' ')}`,
      `Wants=${['network-online.target', ...(service === 'agent' ? [unitName('containerd')] : [])].join(' ')}`,
      'StartLimitIntervalSec=0',
      `RequiresMountsFor=${paths.stateDir}`,
    ],
    Service: [
      ...linesOf(service, paths, places),
      ...restart,
      ...(service === 'master' && unprivileged ? sandbox(paths, places, unprivileged) : []),
    ],
    Install: ['WantedBy=multi-user.target'],
  });
}

function linesOf(service: ServiceName, paths: MachinePaths, { trimast, containerd }: UnitPlaces): string[] {
  switch (service) {
    case 'containerd':
      return [
        // A failure is ignored, because the module may be built into the kernel.
        'ExecStartPre=-/sbin/modprobe overlay',
        `ExecStart=${containerd} --config ${paths.containerdConfig}`,
        'Delegate=yes',
        'KillMode=process',
        'OOMScoreAdjust=-999',
        'LimitNOFILE=1048576',
        'TasksMax=infinity',
      ];
    case 'master':
      return [
        `ExecStart=${trimast} master --config ${paths.masterConfig}`,
        '# SIGTERM hands leadership over before the process ends.',
        'TimeoutStopSec=30',
        'OOMScoreAdjust=-900',
        'LimitNOFILE=1048576',
        'NoNewPrivileges=yes',
        'ProtectSystem=full',
        '# Certificates are renewed in place.',
        `ReadWritePaths=${paths.configDir}`,
        'PrivateTmp=yes',
        'UMask=0077',
      ];
    case 'agent':
      return [
        `ExecStart=${trimast} agent --config ${paths.agentConfig}`,
        ...agentStopTimeout,
        'KillMode=process',
        'OOMScoreAdjust=-900',
        'LimitNOFILE=1048576',
      ];
  }
}

/**
 * Returns the sandbox settings. They add no list of writable paths, so that backups and the audit log can go to any
 * directory that the file permissions, `ProtectSystem` and `PrivateTmp` allow.
 */
function sandbox(paths: MachinePaths, { trimast }: UnitPlaces, { capabilities }: Unprivileged): string[] {
  return [
    `User=${masterAccountName}`,
    `Environment=${sharedCacheVariable} NODE_COMPILE_CACHE=${paths.masterCompileCache}`,
    "# As root: gives the master's files to its user. An earlier version lacks the command, so it may fail.",
    `ExecStartPre=-+/bin/sh -c 'umask 022; unset NODE_COMPILE_CACHE; exec "$$0" prepare-master' ${trimast}`,
    capabilityLine(capabilities),
    capabilityLine(capabilities).replace('AmbientCapabilities', 'CapabilityBoundingSet'),
    '# The Raft thread raises its priority.',
    'LimitNICE=-10',
    // Kernel tunables stay writable for a master that may hold the virtual address, because it turns on arp_notify.
    ...(capabilities.includes('net_admin') ? [] : ['ProtectKernelTunables=yes']),
    ...['KernelModules', 'KernelLogs', 'ControlGroups', 'Clock', 'Hostname'].map((what) => `Protect${what}=yes`),
    'ProtectProc=invisible',
    'PrivateDevices=yes',
    'RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK',
    ...['Namespaces', 'Realtime', 'SUIDSGID'].map((what) => `Restrict${what}=yes`),
    'LockPersonality=yes',
    'RemoveIPC=yes',
    'SystemCallArchitectures=native',
    'SystemCallFilter=@system-service',
    'SystemCallErrorNumber=EPERM',
  ];
}

export function capabilityLine(capabilities: readonly string[]): string {
  return `AmbientCapabilities=${capabilities.map((name) => `CAP_${name.toUpperCase()}`).join(' ')}`;
}

/**
 * Removes StateDirectory from a unit of an earlier version. That setting would lock a running master out of its data
 * whenever the unit starts.
 */
export function withoutStateDirectory(unit: string, paths: MachinePaths): string {
  if (!/^StateDirectory=trimast$/m.test(unit)) return unit;
  return unit
    .replace(/^StateDirectory(=trimast|Mode=\d+)\n/gm, '')
    .replace('[Unit]\n', `[Unit]\nRequiresMountsFor=${paths.stateDir}\n`);
}

/** Adds the ordering after {@link storageUnits} and the stop timeout to an agent unit that an earlier version wrote. */
export function withShutdownOrder(unit: string): string {
  if (!unit.startsWith(header)) return unit;
  const ordered = unit.includes(`\n${afterStorage}\n`) ? unit : unit.replace(/^After=/m, `${afterStorage}\nAfter=`);
  if (/^Timeout(Stop)?Sec\s*=/m.test(ordered)) return ordered;
  return ordered.replace(/^KillMode=/m, `${agentStopTimeout.join('\n')}\nKillMode=`);
}

function section(sections: Readonly<Record<string, readonly string[]>>): string {
  const parts = Object.entries(sections).map(([name, lines]) => `[${name}]\n${lines.join('\n')}\n`);
  return `${header} Changes go into "systemctl edit".\n${parts.join('\n')}`;
}

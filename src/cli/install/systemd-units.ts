/**
 * The units of a machine's programs. Pure; `examples/systemd` holds what this gives.
 *
 * - systemd gives a service up after five quick failures, and then nobody starts it any more. A master that waits for a disk or a network has to go on trying,
 *   so the limit is off.
 * - Pods are children of containerd's shims: neither the agent's end nor containerd's ends them (KillMode=process).
 * - No RuntimeDirectory: systemd would remove /run/trimast, where the pods' mounts are, with the service that ends.
 */
import type { MachinePaths } from './machine-paths.ts';

export const serviceNames = ['containerd', 'master', 'agent'] as const;
export type ServiceName = (typeof serviceNames)[number];

export const unitName = (service: ServiceName): string => `trimast-${service}.service`;

interface UnitPlaces {
  /** The launcher, absolute. */
  readonly trimast: string;
  readonly containerd: string;
}

const restart = ['Restart=always', 'RestartSec=2'];
const data = ['StateDirectory=trimast', 'StateDirectoryMode=0700'];

export function renderUnit(service: ServiceName, paths: MachinePaths, places: UnitPlaces): string {
  const description = {
    containerd: 'containers of the Trimast node',
    master: 'Trimast control plane',
    agent: 'Trimast node agent',
  };
  // Both on one machine: the agent finds its master at once.
  const after = { containerd: ['local-fs.target'], master: [], agent: [unitName('containerd'), unitName('master')] };
  return section({
    Unit: [
      `Description=${description[service]}`,
      `After=${['network-online.target', 'time-sync.target', ...after[service]].join(' ')}`,
      `Wants=${['network-online.target', ...(service === 'agent' ? [unitName('containerd')] : [])].join(' ')}`,
      'StartLimitIntervalSec=0',
    ],
    Service: [...linesOf(service, paths, places), ...restart, ...data],
    Install: ['WantedBy=multi-user.target'],
  });
}

function linesOf(service: ServiceName, paths: MachinePaths, { trimast, containerd }: UnitPlaces): string[] {
  switch (service) {
    case 'containerd':
      return [
        // Where modules are built in there is nothing to load.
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
        '# When the host shuts down, the agent gives pods their grace period. Otherwise they keep running.',
        'TimeoutStopSec=360',
        'KillMode=process',
        'OOMScoreAdjust=-900',
        'LimitNOFILE=1048576',
      ];
  }
}

function section(sections: Readonly<Record<string, readonly string[]>>): string {
  const parts = Object.entries(sections).map(([name, lines]) => `[${name}]\n${lines.join('\n')}\n`);
  return `# Written by "trimast init" or "trimast join". Changes go into "systemctl edit".\n${parts.join('\n')}`;
}

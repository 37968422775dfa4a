/**
 * Renders the TOML configuration of a worker's containerd (1.6 or newer). containerd 2 reads this format too, and
 * migrates the settings.
 */

export interface ContainerdConfigOptions {
  /** Persistent data: images, containers and snapshots. */
  readonly root: string;
  /** Runtime state that is meaningless after a reboot: sockets, mounts and running tasks. */
  readonly state: string;
  readonly socket: string;
  readonly cniConfDir: string;
  readonly cniBinDir: string;
  readonly sandboxImage: string;
  /** `<dir>/<registry host>/hosts.toml` says how to reach a registry. */
  readonly registryConfigDir: string;
  /** Whether containers get SELinux labels. */
  readonly seLinux?: boolean | undefined;
}

export function renderContainerdConfig(options: ContainerdConfigOptions): string {
  const text = (value: string) => JSON.stringify(value);
  return `# Written by trimast.
version = 2
root = ${text(options.root)}
state = ${text(options.state)}
# Found on no machine of ours, or of no use to pods; each would only slow the start down.
disabled_plugins = [
  "io.containerd.snapshotter.v1.aufs",
  "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.zfs",
  "io.containerd.tracing.processor.v1.otlp",
  "io.containerd.internal.v1.tracing",
  # It has one socket for all of a machine, and would take that of another containerd.
  "io.containerd.nri.v1.nri",
]

[grpc]
address = ${text(options.socket)}

[ttrpc]
address = ${text(`${options.socket}.ttrpc`)}

[plugins."io.containerd.internal.v1.opt"]
path = ${text(`${options.root}/opt`)}

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = ${text(options.sandboxImage)}
# Machines without CAP_SYS_RESOURCE cannot lower oom_score_adj; every sandbox would fail to start.
restrict_oom_score_adj = true
# Exec, attach and port-forward: every worker has a loopback interface of its own.
stream_server_address = "127.0.0.1"
stream_server_port = "0"
enable_unprivileged_ports = true
enable_unprivileged_icmp = true
# DRA drivers and device plugins pass devices through CDI. containerd 1.6 ignores this, and 2.0 has it on by default.
enable_cdi = true
# Otherwise a power cut soon after a pull leaves the image's files empty. Older versions ignore this.
image_pull_with_sync_fs = true
disable_hugetlb_controller = false
enable_selinux = ${options.seLinux === true}

[plugins."io.containerd.grpc.v1.cri".cni]
# The first address is of the family that is configured first.
ip_pref = "cni"
bin_dir = ${text(options.cniBinDir)}
conf_dir = ${text(options.cniConfDir)}

[plugins."io.containerd.grpc.v1.cri".registry]
config_path = ${text(options.registryConfigDir)}

[plugins."io.containerd.grpc.v1.cri".containerd]
snapshotter = "overlayfs"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
SystemdCgroup = false
`;
}

/**
 * Defines the Node.js flags and allocator settings that tune long-running processes. These flags are set on the command
 * line, never at run time. `trimast up` and the supervisor pass them directly. The launcher, which systemd runs, only
 * names a profile, and the process then re-executes itself with that profile's flags. A process that was restarted into
 * a new version does the same.
 */

/** `hollow` is an agent that simulates many nodes. */
export type RuntimeProfile = 'master' | 'agent' | 'hollow' | 'lb';

/**
 * The environment variable that names the profile. A value that is not a profile, such as `none`, leaves the process as
 * it was started.
 */
const profileVariable = 'TRIMAST_RUNTIME_PROFILE';

interface Flag {
  readonly flag: string;
  readonly profiles: readonly RuntimeProfile[];
  /** For V8 flags that Node.js does not document: the major versions known to have it. An unknown flag is fatal. */
  readonly nodeVersions?: readonly number[];
}

const flags: readonly Flag[] = [
  // The semi-space size in MiB, which determines the young generation. On a master, it is chosen so that a write's
  // allocations die there before the write commits. Agents allocate little.
  { flag: '--max-semi-space-size=16', profiles: ['master'] },
  { flag: '--max-semi-space-size=32', profiles: ['hollow'] },
  { flag: '--max-semi-space-size=4', profiles: ['lb'] },
  { flag: '--max-semi-space-size=1', profiles: ['agent'] },
  // Limits heap growth between collections; the store's default quota relies on this bound. Without the flag, V8 lets
  // garbage grow to several times the live data or, when it is short of CPU, marks the whole heap after every 10 % of
  // growth.
  { flag: '--heap-growing-percent=50', profiles: ['master', 'agent', 'hollow', 'lb'], nodeVersions: [24, 25, 26] },
  // Without the next two flags, the buffers that pass through the Raft thread's small heap trigger several full
  // collections a second, which delays heartbeats.
  { flag: '--initial-old-space-size=48', profiles: ['master'], nodeVersions: [24, 25, 26] },
  { flag: '--external-memory-accounted-in-global-limit', profiles: ['master', 'hollow'], nodeVersions: [26] },
  // Compiled code is a large part of an agent's memory, and an idle agent collects its garbage (idle-gc.ts).
  { flag: '--optimize-for-size', profiles: ['agent'], nodeVersions: [24, 25, 26] },
  { flag: '--expose-gc', profiles: ['agent'] },
];

/** Flags that are removed at startup. Earlier releases pass them on when they restart into this release. */
const retiredFlags = [
  '--no-parallel-scavenge',
  '--parallel-scavenge',
  '--v8-pool-size',
  '--invocation-count-for-turbofan',
];

/**
 * These settings make glibc use at most two arenas, map large blocks separately, and return free memory to the system.
 */
export const allocatorEnvironment = {
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: String(64 << 10),
  MALLOC_TRIM_THRESHOLD_: String(2 << 20),
};

export function runtimeFlags(
  profile: RuntimeProfile,
  nodeVersion = Number.parseInt(process.versions.node, 10),
): string[] {
  return flags
    .filter(({ profiles, nodeVersions }) => profiles.includes(profile) && (nodeVersions?.includes(nodeVersion) ?? true))
    .map(({ flag }) => flag);
}

export function runtimeEnvironment(profile: RuntimeProfile): Record<string, string> {
  return { ...allocatorEnvironment, [profileVariable]: profile };
}

/**
 * Returns this process's Node.js options. If it has a profile, the flags managed here are left out, because the next
 * version chooses its own.
 */
export function optionsForRestart(): string[] {
  return isProfile(process.env[profileVariable]) ? otherOptions() : process.execArgv;
}

/**
 * Re-executes a master, agent or load balancer whose flags differ from those of its profile. Call it before anything
 * else at startup.
 */
export function applyRuntimeFlags(command: string | undefined): void {
  const isFromEarlierRelease = process.execArgv.some((option) => nameOf(option) === '--heap-growing-percent');
  const profile = process.env[profileVariable] ?? (isFromEarlierRelease ? command : undefined);
  if (!isProfile(command) || !isProfile(profile)) return;
  const options = [...otherOptions(), ...runtimeFlags(profile)];
  if (options.join(' ') === process.execArgv.join(' ')) return;
  const environment = { ...runtimeEnvironment(profile), ...process.env };
  process.execve?.(process.execPath, [process.execPath, ...options, ...process.argv.slice(1)], environment);
}

function otherOptions(): string[] {
  const managed = [...flags.map(({ flag }) => nameOf(flag)), ...retiredFlags];
  return process.execArgv.filter((option) => !managed.includes(nameOf(option)));
}

function nameOf(option: string): string {
  return option.split('=')[0]!;
}

function isProfile(name: string | undefined): name is RuntimeProfile {
  return flags.some(({ profiles }) => profiles.some((profile) => profile === name));
}

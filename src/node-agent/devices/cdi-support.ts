/** Checks whether containerd injects CDI devices. Without CDI support, containerd ignores them silently. */
import { RuntimeService } from '../../gen/runtime/v1/api_pb.ts';
import { containerdClient } from '../runtime/containerd-client.ts';

const QUERY_TIMEOUT_MS = 10_000;

/**
 * Queries containerd on every call, to notice an upgrade or a configuration change. @throws Error that says what to do
 */
export async function requireCdi(socket: string): Promise<void> {
  const client = containerdClient(RuntimeService, socket);
  try {
    const options = { deadline: Date.now() + QUERY_TIMEOUT_MS };
    const [{ runtimeVersion }, { info }] = await Promise.all([
      client.unary(RuntimeService.method.version, {}, options),
      client.unary(RuntimeService.method.status, { verbose: true }, options),
    ]);
    const problem = cdiProblem(runtimeVersion, JSON.parse(info.config ?? '{}').enableCDI ?? undefined);
    if (problem !== undefined) throw new Error(`the container's devices need CDI, but ${problem}`);
  } finally {
    client.close();
  }
}

/**
 * Returns why containerd would ignore CDI devices, or undefined if it supports them. `isEnabled` is containerd's
 * `enable_cdi`, if reported. containerd reads the CRI field for CDI devices since version 1.7.2.
 */
export function cdiProblem(version: string, isEnabled: boolean | undefined): string | undefined {
  const [major = 0, minor = 0, patch = 0] = /(\d+)\.(\d+)\.(\d+)/.exec(version)?.slice(1).map(Number) ?? [];
  if (major === 1 && (minor < 7 || (minor === 7 && patch < 2)))
    return `containerd ${version} does not support it: install containerd 1.7.2 or later on this node`;
  if (isEnabled ?? major >= 2) return undefined;
  return `CDI is disabled in containerd ${version}: set enable_cdi = true in its CRI configuration and restart containerd`;
}

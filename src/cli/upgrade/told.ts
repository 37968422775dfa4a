import type { RestartAnswer } from '../../node-agent/streaming/handle-restart.ts';

/** Formats a member's response to a restart request. */
export function told(
  name: string,
  { restarts, version, installedVersion }: Pick<RestartAnswer, 'restarts' | 'version' | 'installedVersion'>,
): string {
  if (!restarts) return `${name} runs what is installed there already (${version})`;
  return `${name} runs ${installedVersion}${installedVersion === version ? '' : `, before ${version}`}`;
}

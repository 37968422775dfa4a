/**
 * The repository is the only list of backups. A backup is a restic snapshot whose host is `NAMESPACE/CLAIM` and whose
 * tags describe the claim. It holds the directory `/volume`, or the file `/device` of a block volume.
 */
import { type ResticOptions, runRestic, shortTimeoutMs } from './restic.ts';

export const volumeEntry = 'volume';
export const deviceEntry = 'device';
const ownTag = 'trimast';

/** Enough to create the claim again. */
export interface ClaimFacts {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly storageClass: string;
  readonly accessMode: string;
  readonly node: string;
  /** The capacity. */
  readonly bytes: number;
  readonly isBlock: boolean;
}

export interface StoredVolume extends ClaimFacts {
  readonly id: string;
  readonly takenMs: number;
}

/** Arguments of `restic backup`. */
export function labelArguments(claim: ClaimFacts): string[] {
  const { uid, storageClass, accessMode, node, bytes, isBlock } = claim;
  const tags = { uid, class: storageClass, access: accessMode, node, bytes, mode: isBlock ? 'Block' : 'Filesystem' };
  return [
    `--host=${claim.namespace}/${claim.name}`,
    `--tag=${ownTag}`,
    ...Object.entries(tags).map(([key, value]) => `--tag=${key}=${value}`),
  ];
}

interface ResticSnapshot {
  readonly id: string;
  readonly time: string;
  readonly hostname?: string;
  readonly tags?: readonly string[];
}

/** From the output of `restic snapshots --json`, newest first. Snapshots that others made are left out. Pure. */
export function parseCatalog(json: string): StoredVolume[] {
  const stored = ((JSON.parse(json) ?? []) as ResticSnapshot[]).flatMap(({ id, time, hostname = '', tags = [] }) => {
    const tag = (key: string) => tags.find((one) => one.startsWith(`${key}=`))?.slice(key.length + 1) ?? '';
    const [namespace, name] = hostname.split('/');
    const [uid, bytes, takenMs] = [tag('uid'), Number(tag('bytes')), Date.parse(time)];
    if (!tags.includes(ownTag) || !namespace || !name || !uid || !(bytes > 0) || Number.isNaN(takenMs)) return [];
    const claim = { namespace, name, uid, storageClass: tag('class'), accessMode: tag('access'), node: tag('node') };
    return [{ id, takenMs, ...claim, bytes, isBlock: tag('mode') === 'Block' }];
  });
  return stored.sort((a, b) => b.takenMs - a.takenMs);
}

export async function readCatalog(options: ResticOptions): Promise<StoredVolume[]> {
  return parseCatalog(await runRestic(['snapshots', '--json', '--no-lock'], { ...options, timeoutMs: shortTimeoutMs }));
}

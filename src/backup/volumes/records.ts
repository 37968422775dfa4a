/** Writes the records that `catalog.ts` describes. Each is a restic snapshot of one small file, so it is atomic. */
import { type Catalog, type CompletionRecord, recordTags, type StoredVolume } from './catalog.ts';
import type { ClaimObjects } from './claim-objects.ts';
import { type ResticOptions, runLocking, runRestic, shortTimeoutMs } from './restic.ts';

/** This host name has no slash, so it cannot collide with a claim's. */
const recordHost = 'trimast-records';
const recordFile = 'record.json';
/** The timeout is long because restic loads the repository's whole index before it writes. */
const writeTimeoutMs = 10 * shortTimeoutMs;

type Data = Pick<Catalog['unrecorded'][number], 'id' | 'attempt' | 'tree'>;
/** Identifies the backup if its data vanishes. Without these fields, vanished data always counts as a loss. */
type Origin = Partial<Pick<StoredVolume, 'namespace' | 'name' | 'uid' | 'takenMs'>>;

const tagsOf = (kind: string, values: Readonly<Record<string, string | number>>) => [
  kind,
  ...Object.entries(values).map(([key, value]) => `${key}=${value}`),
];

export function completionTags(data: Data & Origin, record: Omit<CompletionRecord, 'id'>): string[] {
  const { id, attempt, tree, namespace = '', name = '', uid = '', takenMs = 0 } = data;
  const { directory, ...facts } = record;
  // The directory is base64url-encoded, because restic splits a tag at its commas.
  const part = directory ? { directory: Buffer.from(directory).toString('base64url') } : undefined;
  return tagsOf(recordTags.completion, { attempt, data: id, tree, namespace, name, uid, takenMs, ...facts, ...part });
}

export function failureTags(attempt: string, dataId: string): string[] {
  return tagsOf(recordTags.failure, { attempt, data: dataId });
}

export function ownerTags({ owner }: Catalog, cluster: string, isTakeOver: boolean): string[] {
  const inherited = String(owner !== undefined && !isTakeOver);
  return tagsOf(recordTags.owner, { cluster, term: (owner?.term ?? 0) + 1, inherited });
}

export async function writeRecord(
  tags: readonly string[],
  options: ResticOptions,
  content: object = {},
): Promise<void> {
  const labels = [`--host=${recordHost}`, ...tags.map((tag) => `--tag=${tag}`)];
  const args = ['backup', '--quiet', '--force', '--stdin', `--stdin-filename=${recordFile}`, ...labels];
  // The tags make the content unique. Otherwise all records would share one blob, and damage to it would affect them
  // all.
  await runLocking(args, { ...options, input: JSON.stringify({ ...content, tags }), timeoutMs: writeTimeoutMs });
}

export async function readClaimObjects(
  { id }: CompletionRecord,
  options: ResticOptions,
): Promise<ClaimObjects | undefined> {
  const json = await runRestic(['dump', '--no-lock', id, `/${recordFile}`], { ...options, timeoutMs: shortTimeoutMs });
  return JSON.parse(json).objects;
}

/**
 * Checks the revisions that were stored before their guard (see `guard.ts`) existed, because any user who can write
 * Secrets in the namespace may have written them. Unless an administrator has approved such a revision, Helm may act on
 * it only if every existing object that it lists belongs to the release and, for an uninstall, it has no delete hooks.
 */
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { readDocuments } from '../../lib/yaml/index.ts';
import { isManifest } from '../bundle.ts';
import type { ClusterObjects } from '../cluster-objects.ts';
import { findCondition } from '../health.ts';
import { describe, referenceTo } from '../plan.ts';
import { AddonError, type Manifest, systemNamespace } from '../types.ts';
import { isWrittenFor, labelOf, textOf } from './release.ts';
import { type HelmChart, type ReleaseKey, releaseOf, trustAnnotation } from './types.ts';

interface StoredRelease {
  readonly name?: string;
  readonly namespace?: string;
  readonly version?: number;
  readonly manifest?: string;
  readonly hooks?: readonly { readonly events?: readonly string[] }[];
}

/** Returns the revision number. Helm's numbers start at 1, and an invalid label counts as 1. */
function numberOf(revision: Secret): number {
  const label = labelOf(revision, 'version');
  return /^[1-9]\d{0,8}$/.test(label) ? Number(label) : 1;
}

/** Returns the highest revision number that needs verification, or 0. Called just after the guard is created. */
export function lastUnverified(chart: HelmChart, revisions: readonly Secret[], lastJob: Job | undefined): number {
  // Releases in kube-system need no verification: a user who can write Secrets there can get a token for Helm's service
  // account anyway.
  if (releaseOf(chart).namespace === systemNamespace) return 0;
  const writtenAt = ({ metadata }: TypedObject) => Number(metadata?.resourceVersion);
  const isUntouched =
    lastJob !== undefined &&
    findCondition(lastJob, 'Complete', 'True') &&
    revisions.every((one) => writtenAt(one) < writtenAt(lastJob)) &&
    revisions.slice(0, 1).every((latest) => isWrittenFor(latest, chart.metadata?.uid));
  return isUntouched ? 0 : revisions.reduce((highest, one) => Math.max(highest, numberOf(one)), 0);
}

/** @throws AddonError if an unverified revision fails a check, unless the trust annotation approves the revisions */
export async function verifyRevisions(
  cluster: ClusterObjects,
  chart: HelmChart,
  revisions: readonly Secret[],
): Promise<void> {
  const upTo = chart.status?.guard?.lastUnverified ?? 0;
  if (chart.metadata?.annotations?.[trustAnnotation] === String(upTo)) return;
  const release = releaseOf(chart);
  const checked = async <T>({ metadata }: Secret, check: () => T | Promise<T>): Promise<T> => {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof AddonError)) throw error;
      throw new AddonError(
        `Helm was not run: a user without cluster-admin could have written the revision in Secret ${release.namespace}/${metadata?.name}, and ${error.message}. ` +
          `Review the release with "helm get all", then annotate this HelmChart with ${trustAnnotation}=${upTo}`,
      );
    }
  };
  const unverified = revisions.filter((one) => numberOf(one) <= upTo);
  // Use the version stored inside each unverified revision, because Helm orders revisions by it and not by the label.
  const numbers = new Map(revisions.map((one) => [one, numberOf(one)]));
  for (const one of unverified) numbers.set(one, (await checked(one, () => read(one, release))).version ?? 0);
  const last = [...numbers.values()].reduce((highest, number) => Math.max(highest, number), Number.NEGATIVE_INFINITY);
  const isUninstall = chart.metadata?.deletionTimestamp !== undefined;
  // An uninstall acts only on the last revision; an upgrade also acts on the deployed one.
  const isUsed = (one: Secret) =>
    numbers.get(one) === last || one === revisions[0] || (!isUninstall && labelOf(one, 'status') === 'deployed');
  for (const one of unverified.filter(isUsed))
    await checked(one, async () => {
      const { manifest, hooks } = read(one, release);
      if (isUninstall && /-delete/.test(JSON.stringify((hooks ?? []).map((hook) => hook?.events))))
        throw new AddonError('the revision has hooks that run on uninstall');
      for (const object of objectsIn(manifest ?? '')) await requireOwned(cluster, object, release);
    });
}

async function requireOwned(cluster: ClusterObjects, object: Manifest, release: ReleaseKey): Promise<void> {
  const kind = cluster.kindOf(object);
  const reference = referenceTo(object, kind?.namespaced ?? true, release.namespace);
  if (!kind) throw new AddonError(`the revision lists ${describe(reference)}, whose kind the cluster does not serve`);
  const live = await cluster.get(reference);
  const owner = (key: string) => live?.metadata?.annotations?.[`meta.helm.sh/release-${key}`];
  if (live && (owner('name') !== release.name || owner('namespace') !== release.namespace))
    throw new AddonError(`the revision lists ${describe(reference)}, which does not belong to the release`);
}

/**
 * Parses a revision. Rejects one that describes another release or has ownerReferences. Also rejects JSON that Go would
 * read differently, because Go ignores the case of keys and merges repeated keys.
 */
function read(revision: Secret, { name, namespace }: ReleaseKey): StoredRelease {
  const text = textOf(revision);
  const release: StoredRelease = parsed(() => JSON.parse(text)) ?? {};
  const hooks = release.hooks ?? [];
  const isPlain =
    Array.isArray(hooks) &&
    Number.isSafeInteger(release.version ?? 0) &&
    [release, ...hooks].every((part) => Object.keys(part ?? {}).every((key) => /^[a-z_]+$/.test(key))) &&
    countKeys(text) === countKeys(JSON.stringify(release));
  if (!isPlain) throw new AddonError('the revision is not in the format that Helm writes');
  if ((release.name ?? name) !== name || (release.namespace ?? namespace) !== namespace)
    throw new AddonError('the revision describes another release');
  if (revision.metadata?.ownerReferences?.length)
    throw new AddonError('the Secret has ownerReferences, so garbage collection could delete it');
  return release;
}

function countKeys(json: string): number {
  let count = 0;
  let isInString = false;
  for (let at = 0; at < json.length; at++) {
    if (json[at] === '\\') at++;
    else if (json[at] === '"') isInString = !isInString;
    else if (json[at] === ':' && !isInString) count++;
  }
  return count;
}

/**
 * Returns the manifest's objects. Like Helm, it splits at every line that starts with three dashes, regardless of YAML
 * syntax.
 */
function objectsIn(manifest: string): Manifest[] {
  const flatten = (value: unknown): Manifest[] => {
    const { items } = (value ?? {}) as { items?: unknown };
    if (Array.isArray(items)) return [...(isManifest(value) ? [value] : []), ...items.flatMap(flatten)];
    if (value === null || value === undefined) return [];
    if (isManifest(value)) return [value];
    throw new AddonError('the revision lists an object without apiVersion, kind or metadata.name');
  };
  const documents = parsed(() => manifest.split(/^---/m).flatMap((text) => readDocuments(text)));
  return documents.flatMap(({ value }) => flatten(value));
}

function parsed<T>(parse: () => T): T {
  try {
    return parse();
  } catch {
    // Omit the parser's message, because it may quote a Secret of the release.
    throw new AddonError('the revision cannot be parsed');
  }
}

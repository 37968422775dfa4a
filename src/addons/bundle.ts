/**
 * A user's manifests as the cluster stores them: a gzipped JSON array in a Secret, because manifests may contain
 * Secrets. The Addon pins the content by its digest, so the right to write the Secret does not change what is applied.
 */
import { createHash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Secret } from '../api/generated/types/core-v1.ts';
import { AddonError, type AddonSpec, type Manifest, systemNamespace } from './types.ts';

export const maxObjects = 1_000;
const maxJsonBytes = 16 * 1024 * 1024;
/** The size limit of a Secret's data. */
const maxPackedBytes = 1024 * 1024;
const dataKey = 'manifests.json.gz';

type Reference = NonNullable<AddonSpec['manifests']>;

export const sha256 = (data: string | Buffer): string => createHash('sha256').update(data).digest('hex');

/** @throws AddonError if the manifests exceed a limit */
export function packManifests(name: string, manifests: readonly Manifest[]): { secret: Secret; reference: Reference } {
  const json = Buffer.from(JSON.stringify(manifests));
  const packed = gzipSync(json, { level: 9 });
  if (manifests.length > maxObjects || json.length > maxJsonBytes || packed.length > maxPackedBytes)
    throw new AddonError(
      `an add-on can hold at most ${maxObjects} objects and 16 MiB of JSON (1 MiB compressed); split ${name} into several add-ons`,
    );
  const digest = sha256(packed);
  const reference = { secret: `addon-${name}-${digest.slice(0, 10)}`, sha256: digest };
  const secret: Secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace: systemNamespace, name: reference.secret },
    immutable: true,
    data: { [dataKey]: packed.toString('base64') },
  };
  return { secret, reference };
}

/**
 * @throws AddonError if the Secret is missing, does not match the digest, or does not contain a valid list of manifests
 */
export function unpackManifests(secret: Secret | undefined, reference: Reference): Manifest[] {
  const refuse = (why: string) =>
    new AddonError(`Secret ${systemNamespace}/${reference.secret} ${why}; enable the add-on again from its files`);
  if (!secret) throw refuse('is missing');
  const packed = Buffer.from(secret.data?.[dataKey] ?? '', 'base64');
  if (sha256(packed) !== reference.sha256) throw refuse('does not match its digest');
  let manifests: unknown;
  try {
    manifests = JSON.parse(gunzipSync(packed, { maxOutputLength: maxJsonBytes }).toString('utf8'));
  } catch (error) {
    throw refuse(`cannot be read (${(error as Error).message})`);
  }
  if (!Array.isArray(manifests) || manifests.length > maxObjects || !manifests.every(isManifest))
    throw refuse(`is not a list of at most ${maxObjects} objects`);
  return manifests;
}

export function isManifest(value: unknown): value is Manifest {
  const { apiVersion, kind, metadata } = (value ?? {}) as Partial<Manifest>;
  return [apiVersion, kind, metadata?.name].every((field) => typeof field === 'string' && field !== '');
}

/** The files of a configMap, secret, downwardAPI or projected volume: path → bytes and mode. Pure. */

import type {
  ConfigMap,
  DownwardAPIVolumeFile,
  KeyToPath,
  Secret,
  ServiceAccountTokenProjection,
  Volume,
  VolumeProjection,
} from '../../api/generated/types/core-v1.ts';
import { permissionBits } from '../../api/kinds/pod/validate-files.ts';
import { MissingObjectError, type PodObjects } from '../pod/env.ts';
import { type FieldContext, fieldValue, resourceValue } from '../pod/fields.ts';

export interface PayloadFile {
  readonly data: Uint8Array;
  readonly mode: number;
  /** Default: root. */
  readonly owner?: number;
}

export type Payload = Map<string, PayloadFile>;

export interface VolumeObjects extends PodObjects {
  /**
   * The files of `clusterTrustBundle` and `podCertificate` sources. Absent if the volume has no such source, and on
   * hollow nodes.
   */
  readonly certificates?: ReadonlyMap<VolumeProjection, ReadonlyMap<string, string>> | undefined;
}

const DEFAULT_MODE = 0o644;
const MAX_PATH_BYTES = 4096;

/**
 * Returns the volume's files, or undefined for other kinds of volume. @throws MissingObjectError if a required object,
 * key or token is missing, or Error, for example for an invalid path
 */
export function volumePayload(volume: Volume, context: FieldContext, objects: VolumeObjects): Payload | undefined {
  const files = filesOf(volume, context, objects);
  // Keeps only the permission bits, because the files usually belong to root and a stored pod may request setuid.
  return files && new Map([...files].map(([path, file]) => [path, { ...file, mode: file.mode & permissionBits }]));
}

function filesOf(volume: Volume, context: FieldContext, objects: VolumeObjects): Payload | undefined {
  const { configMap, secret, downwardAPI, projected } = volume;
  if (configMap) return configMapFiles(configMap, configMap.defaultMode ?? DEFAULT_MODE, objects);
  if (secret) {
    const { secretName: name, items, optional } = secret;
    return secretFiles({ name, items, optional }, secret.defaultMode ?? DEFAULT_MODE, objects);
  }
  if (downwardAPI) return downwardFiles(downwardAPI.items, downwardAPI.defaultMode ?? DEFAULT_MODE, context);
  if (!projected) return undefined;
  const all: Payload = new Map();
  for (const source of projected.sources ?? []) {
    for (const [path, file] of projection(source, projected.defaultMode ?? DEFAULT_MODE, context, objects))
      all.set(path, file);
  }
  return all;
}

function projection(source: VolumeProjection, mode: number, context: FieldContext, objects: VolumeObjects): Payload {
  if (source.configMap) return configMapFiles(source.configMap, mode, objects);
  if (source.secret) return secretFiles(source.secret, mode, objects);
  if (source.downwardAPI) return downwardFiles(source.downwardAPI.items, mode, context);
  if (source.serviceAccountToken) return tokenFile(source.serviceAccountToken, mode, context, objects);
  return credentialFiles(objects.certificates?.get(source) ?? [], mode, context);
}

function tokenFile(
  source: ServiceAccountTokenProjection,
  mode: number,
  context: FieldContext,
  objects: PodObjects,
): Payload {
  const token = objects.token?.(source);
  if (token === undefined) throw new MissingObjectError('the service account token has not been issued yet');
  return credentialFiles([[source.path, token]], mode, context);
}

/**
 * Builds token, certificate and trust bundle files. As in kubelet, they get mode 0600 if all containers have the same
 * `runAsUser` or the pod has an fsGroup.
 */
function credentialFiles(texts: Iterable<readonly [string, string]>, mode: number, { pod }: FieldContext): Payload {
  const owner = commonUser(pod);
  const isPrivate = owner !== undefined || pod.spec.securityContext?.fsGroup !== undefined;
  const access = { mode: isPrivate ? 0o600 : mode, ...(owner !== undefined && { owner }) };
  return new Map([...texts].map(([path, text]) => [checkPath(path), { data: Buffer.from(text), ...access }]));
}

/** Returns the user that all containers run as, if the spec sets the same one for all. */
function commonUser({ spec }: FieldContext['pod']): number | undefined {
  const users = [...(spec.initContainers ?? []), ...spec.containers].map(
    ({ securityContext }) => securityContext?.runAsUser ?? spec.securityContext?.runAsUser,
  );
  return new Set(users).size === 1 ? users[0] : undefined;
}

interface ObjectSource {
  readonly name?: string | undefined;
  readonly items?: readonly KeyToPath[] | undefined;
  readonly optional?: boolean | undefined;
}

function configMapFiles(source: ObjectSource, mode: number, objects: PodObjects): Payload {
  const object = objects.configMap(source.name ?? '');
  return keyFiles('configmap', source, object && configMapData(object), mode);
}

function secretFiles(source: ObjectSource, mode: number, objects: PodObjects): Payload {
  const object = objects.secret(source.name ?? '');
  return keyFiles('secret', source, object && secretData(object), mode);
}

function configMapData(object: ConfigMap): Map<string, Uint8Array> {
  const data = new Map<string, Uint8Array>();
  for (const [key, value] of Object.entries(object.data ?? {})) data.set(key, Buffer.from(value));
  for (const [key, value] of Object.entries(object.binaryData ?? {})) data.set(key, Buffer.from(value, 'base64'));
  return data;
}

function secretData(object: Secret): Map<string, Uint8Array> {
  return new Map(Object.entries(object.data ?? {}).map(([key, value]) => [key, Buffer.from(value, 'base64')]));
}

function keyFiles(
  kind: string,
  source: ObjectSource,
  data: Map<string, Uint8Array> | undefined,
  mode: number,
): Payload {
  const files: Payload = new Map();
  if (!data) {
    if (source.optional) return files;
    throw new MissingObjectError(`${kind} "${source.name}" not found`);
  }
  if (!source.items || source.items.length === 0) {
    for (const [key, value] of data) files.set(checkPath(key), { data: value, mode });
    return files;
  }
  for (const item of source.items) {
    const value = data.get(item.key);
    if (value) files.set(checkPath(item.path), { data: value, mode: item.mode ?? mode });
    else if (!source.optional)
      throw new MissingObjectError(`${kind} "${source.name}" references non-existent key: ${item.key}`);
  }
  return files;
}

function downwardFiles(
  items: readonly DownwardAPIVolumeFile[] | undefined,
  mode: number,
  context: FieldContext,
): Payload {
  const files: Payload = new Map();
  for (const item of items ?? []) {
    const text = item.fieldRef
      ? fieldValue(item.fieldRef.fieldPath, context)
      : resourceValue(item.resourceFieldRef ?? { resource: '' }, undefined, context);
    files.set(checkPath(item.path), { data: Buffer.from(text), mode: item.mode ?? mode });
  }
  return files;
}

/** Requires a relative path inside the volume that does not begin with `..`, which the atomic writer reserves. */
function checkPath(path: string): string {
  const parts = path.split('/');
  const bad = path === '' || path.startsWith('/') || parts.includes('..') || path.startsWith('..');
  if (bad || Buffer.byteLength(path) > MAX_PATH_BYTES)
    throw new Error(
      `"${path}" is not a valid path in a volume: it must be relative, have 1 to ${MAX_PATH_BYTES} bytes, and neither start with ".." nor contain a ".." element`,
    );
  return path;
}

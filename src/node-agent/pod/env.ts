/**
 * Builds a container's environment: `envFrom`, then `env` with `$(NAME)` references to earlier variables, then the
 * Service variables. Pure.
 */
import type {
  ConfigMap,
  Container,
  EnvVar,
  PersistentVolume,
  PersistentVolumeClaim,
  Secret,
  Service,
} from '../../api/generated/types/core-v1.ts';
import type { TokenLookup } from '../volumes/pod-tokens.ts';
import { envFileValue } from './env-file.ts';
import { type FieldContext, fieldValue, resourceValue } from './fields.ts';
import { serviceEnv } from './service-env.ts';

/** Looks up the objects that a pod can refer to in its namespace. */
export interface PodObjects {
  configMap(name: string): ConfigMap | undefined;
  secret(name: string): Secret | undefined;
  /**
   * Returns the Services of all namespaces; undefined until they are known. If absent, pods get no Service variables.
   */
  services?: () => Iterable<Service> | undefined;
  /** Reads a file in one of the pod's volumes, for `fileKeyRef`. */
  envFile?: (volume: string, path: string) => string | undefined;
  /** `token`, `claim` and `volumeOfClaim` are used only for volumes. */
  token?: TokenLookup;
  claim?: (name: string) => PersistentVolumeClaim | undefined;
  volumeOfClaim?: (claim: string) => PersistentVolume | undefined;
}

/**
 * Something that a container needs is not available yet, such as a ConfigMap, one of its keys or the list of Services.
 * A container start reports it as CreateContainerConfigError and is retried.
 */
export class MissingObjectError extends Error {
  override readonly name = 'MissingObjectError';
}

/** Kubernetes allows any printable ASCII character except `=`, even if a shell could not use the name. */
const ENV_NAME = /^[ -<>-~]+$/;

/**
 * Returns the container's environment variables.
 * @throws MissingObjectError if a required object, key or env file is missing, or the Services are not known yet
 */
export function containerEnv(
  container: Container,
  context: FieldContext,
  objects: PodObjects,
): { name: string; value: string }[] {
  const env = new Map<string, string>();
  const services = knownServices(context, objects);
  for (const source of container.envFrom ?? []) {
    for (const [key, value] of envFromData(source, objects)) {
      const name = `${source.prefix ?? ''}${key}`;
      if (ENV_NAME.test(name)) env.set(name, value);
    }
  }
  for (const entry of container.env ?? []) {
    const value = entryValue(entry, container, context, objects, {
      get: (name) => env.get(name) ?? services.get(name),
    });
    if (value !== undefined) env.set(entry.name, value);
  }
  for (const [name, value] of services) if (!env.has(name)) env.set(name, value);
  return [...env].map(([name, value]) => ({ name, value }));
}

function knownServices({ pod }: FieldContext, objects: PodObjects): Map<string, string> {
  if (!objects.services) return new Map();
  const services = objects.services();
  if (!services)
    throw new MissingObjectError('services have not yet been read at least once, cannot construct envvars');
  return serviceEnv(services, pod.metadata.namespace, pod.spec.enableServiceLinks !== false);
}

function envFromData(source: NonNullable<Container['envFrom']>[number], objects: PodObjects): [string, string][] {
  const { configMapRef, secretRef } = source;
  if (configMapRef) {
    const configMap = objects.configMap(configMapRef.name ?? '');
    if (configMap) return Object.entries(configMap.data ?? {});
    if (!configMapRef.optional) throw new MissingObjectError(`configmap "${configMapRef.name}" not found`);
  }
  if (secretRef) {
    const secret = objects.secret(secretRef.name ?? '');
    if (secret) return Object.entries(secret.data ?? {}).map(([key, value]) => [key, decode(value)]);
    if (!secretRef.optional) throw new MissingObjectError(`secret "${secretRef.name}" not found`);
  }
  return [];
}

/** The variables that a `$(NAME)` reference can name. */
type Known = Pick<ReadonlyMap<string, string>, 'get'>;

/** Returns the variable's value, or undefined if an optional object or key is missing. The entry is then skipped. */
function entryValue(
  entry: EnvVar,
  container: Container,
  context: FieldContext,
  objects: PodObjects,
  env: Known,
): string | undefined {
  const from = entry.valueFrom;
  if (!from) return expandReferences(entry.value ?? '', env);
  if (from.fieldRef) return fieldValue(from.fieldRef.fieldPath, context);
  if (from.resourceFieldRef) return resourceValue(from.resourceFieldRef, container.name, context);
  if (from.configMapKeyRef) {
    const { name, key, optional } = from.configMapKeyRef;
    const value = objects.configMap(name ?? '')?.data?.[key];
    if (value === undefined && !optional) throw missing('configmap', name, key, objects.configMap(name ?? ''));
    return value;
  }
  if (from.secretKeyRef) {
    const { name, key, optional } = from.secretKeyRef;
    const value = objects.secret(name ?? '')?.data?.[key];
    if (value === undefined && !optional) throw missing('secret', name, key, objects.secret(name ?? ''));
    return value === undefined ? undefined : decode(value);
  }
  if (from.fileKeyRef) {
    const { volumeName, path, key, optional } = from.fileKeyRef;
    const text = objects.envFile?.(volumeName, path);
    if (text === undefined) throw new MissingObjectError(`couldn't open env file "${path}" of volume "${volumeName}"`);
    const value = envFileValue(text, key);
    if (value === undefined && !optional)
      throw new MissingObjectError(`environment variable key "${key}" not found in file "${path}"`);
    return value;
  }
  throw new Error(`env "${entry.name}" has a valueFrom of an unsupported kind`);
}

function missing(kind: string, name: string | undefined, key: string, object: object | undefined): MissingObjectError {
  return new MissingObjectError(object ? `couldn't find key ${key} in ${kind} ${name}` : `${kind} "${name}" not found`);
}

function decode(base64: string): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}

/** Replaces `$(NAME)` with the value of NAME, and leaves unknown references unchanged. `$$` is an escaped `$`. */
export function expandReferences(text: string, env: Known): string {
  return text.replace(/\$\$|\$\(([^()]*)\)/g, (match, name: string | undefined) => {
    if (match === '$$') return '$';
    return env.get(name ?? '') ?? match;
  });
}

/**
 * Decides which pods may use an image that is already on the node. If an image was pulled with a secret, pods without
 * that secret must authenticate to the registry themselves, unless the verification policy exempts the image. Pure;
 * `ImageRecords` stores the inputs.
 */
import { createHash } from 'node:crypto';
import { normalizeReference } from '../../lib/image-reference.ts';
import type { RegistryAuth } from '../runtime/runtime.ts';
import type { Credential, SecretReference } from './registry-auth.ts';

/** The values of kubelet's `imagePullCredentialsVerificationPolicy`. */
export type VerificationPolicy =
  | 'NeverVerify'
  | 'NeverVerifyPreloadedImages'
  | 'NeverVerifyAllowlistedImages'
  | 'AlwaysVerify';

export interface VerificationSettings {
  readonly policy: VerificationPolicy;
  /** For `NeverVerifyAllowlistedImages`: repositories, without tags. A trailing `/*` matches all repositories below. */
  readonly allowlist: readonly string[];
}

export interface ProvenSecret extends SecretReference {
  /** The hash of the user name and password. */
  readonly hash: string;
}

/** The pods with verified access to an image: all pods on the node, or those that have one of these secrets. */
export type ImageAccess = { readonly everyPod: true } | { readonly secrets: readonly ProvenSecret[] };

/** Images with this prefix are built on the node, so there is no registry to verify against. */
const LOCAL_REGISTRY = 'trimast.local/';
const MAX_SECRETS = 500;

/**
 * Whether the pod's access must be verified with the registry. `access` is undefined if no pull of the image from this
 * repository is recorded. `pulled` is true if the agent pulled the image or started to, and false if it counts as
 * preloaded.
 */
export function mustVerify(
  image: string,
  { access, pulled }: { readonly access: ImageAccess | undefined; readonly pulled: boolean },
  credentials: readonly Credential[],
  { policy, allowlist }: VerificationSettings,
): boolean {
  if (policy === 'NeverVerify' || image.startsWith(LOCAL_REGISTRY)) return false;
  if (policy === 'NeverVerifyPreloadedImages' && !pulled) return false;
  if (policy === 'NeverVerifyAllowlistedImages' && isListed(repositoryOf(image), allowlist)) return false;
  if (!access) return true;
  return !('everyPod' in access || credentials.some((credential) => hasProven(credential, access.secrets)));
}

/**
 * A credential matches if it has the same user name and password, or comes from the same Secret, whose password may
 * have been rotated.
 */
function hasProven({ auth, secret }: Credential, proven: readonly ProvenSecret[]): boolean {
  const hash = credentialHash(auth);
  return proven.some(
    (one) =>
      one.hash === hash || (one.uid === secret?.uid && one.name === secret.name && one.namespace === secret.namespace),
  );
}

/**
 * Returns the access record after a successful pull with `credential`, which is undefined for an anonymous pull. An
 * anonymous pull, or one with the node's own credentials, opens the image to every pod.
 */
export function withProof(access: ImageAccess | undefined, credential: Credential | undefined): ImageAccess {
  if (!credential?.secret || (access && 'everyPod' in access)) return { everyPod: true };
  const { secret, auth } = credential;
  const others = (access?.secrets ?? []).filter(({ uid }) => uid !== secret.uid);
  return { secrets: [{ ...secret, hash: credentialHash(auth) }, ...others].slice(0, MAX_SECRETS) };
}

/** Returns the registry and path of an image, without tag and digest. */
export function repositoryOf(image: string): string {
  const [name = ''] = normalizeReference(image).split('@');
  const colon = name.lastIndexOf(':');
  return colon > name.lastIndexOf('/') ? name.slice(0, colon) : name;
}

function isListed(repository: string, allowlist: readonly string[]): boolean {
  return allowlist.some((entry) => {
    if (entry.endsWith('/*')) return repository.startsWith(entry.slice(0, -1));
    return repositoryOf(entry) === repository;
  });
}

function credentialHash({ username, password }: RegistryAuth): string {
  return createHash('sha256')
    .update(JSON.stringify([username, password]))
    .digest('hex');
}

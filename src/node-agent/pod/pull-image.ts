/**
 * Determines a container's pull policy, pulls images with the pod's and the node's credentials, and decides which pods
 * may use an image that is already present. Pulls of the same image with the same credentials are merged, and the
 * number of parallel pulls is limited.
 */
import type { Container, Secret } from '../../api/generated/types/core-v1.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import { isLatest, normalizeReference } from '../../lib/image-reference.ts';
import type { CredentialProviders } from '../images/credential-providers.ts';
import type { ImageRecords } from '../images/image-records.ts';
import type { PodAccounts } from '../images/pod-accounts.ts';
import { isRegistryAway, type RegistryAnswer } from '../images/registry-answer.ts';
import { type Credential, secretCredentials } from '../images/registry-auth.ts';
import { type FoundImage, type Runtime, RuntimeError } from '../runtime/runtime.ts';
import type { WantedPod } from './types.ts';

/** Images with this prefix are built on the node, so there is no registry to pull them from. */
const LOCAL_REGISTRY = 'trimast.local/';
const DEFAULT_PARALLEL_PULLS = 5;

export type PullPolicy = 'Always' | 'IfNotPresent' | 'Never';

export function pullPolicy(container: Container): PullPolicy {
  const image = container.image ?? '';
  const policy = container.imagePullPolicy ?? (isLatest(image) ? 'Always' : 'IfNotPresent');
  if (policy === 'Always' && image.startsWith(LOCAL_REGISTRY)) return 'IfNotPresent';
  return policy as PullPolicy;
}

/** Access to the images on the cluster's other nodes. */
export interface SharedImages {
  beforePull(): Promise<void>;
  /**
   * Returns the digest that the registry last reported for a full image name; undefined if none is known to the masters
   * or this node.
   */
  find(name: string): Promise<RegistryAnswer | undefined>;
  /**
   * Resolves the name through the cluster's cache, which queries the registry once for all nodes. Undefined means that
   * the registry must be queried directly.
   *
   * @throws RegistryLimitError when the registry is rate-limiting this cluster
   */
  cached?(name: string): Promise<CachedAnswer | undefined>;
  /** Runs `pull` while the image name is resolved, for containerd, to the digest in `answer`. */
  during<T>(answer: RegistryAnswer, pull: () => Promise<T>): Promise<T>;
}

export interface CachedAnswer {
  readonly answer: RegistryAnswer;
  /** Whether `answer` is an earlier resolution, used because the registry is unavailable. */
  readonly isEarlier: boolean;
}

export interface ImagePullerOptions {
  readonly runtime: Runtime;
  readonly records: ImageRecords;
  /** The node's credential providers. If absent, the node has no credentials of its own. */
  readonly providers?: CredentialProviders | undefined;
  /** Service account credentials for the built-in registry. If absent, its images need pull secrets too. */
  readonly accounts?: PodAccounts | undefined;
  readonly maxParallelPulls?: number | undefined;
  readonly shared?: SharedImages | undefined;
  readonly signal: AbortSignal;
}

export class ImagePuller {
  readonly #options: ImagePullerOptions;
  readonly #pulls = new Map<string, Promise<RegistryAnswer | undefined>>();
  readonly #turns: Semaphore;

  constructor(options: ImagePullerOptions) {
    this.#options = options;
    this.#turns = new Semaphore(Math.max(1, options.maxParallelPulls ?? DEFAULT_PARALLEL_PULLS));
  }

  /**
   * Whether a pod with these secrets may use the image, which is already on the node, without contacting the registry.
   */
  mayUse(image: string, found: FoundImage, secrets: readonly Secret[], pod?: WantedPod): boolean {
    const { records, accounts } = this.#options;
    const account = pod && accounts?.reference(image, pod);
    const own = account ? [{ auth: { username: '', password: '' }, secret: account }] : [];
    return !records.mustVerify(image, found, [...secretCredentials(image, secrets), ...own]);
  }

  /**
   * Pulls the image. If the registry was unavailable and an earlier resolution was used instead, returns that
   * resolution.
   *
   * @throws RuntimeError `image-pull`
   */
  pull(image: string, secrets: readonly Secret[], pod?: WantedPod): Promise<RegistryAnswer | undefined> {
    const own = secretCredentials(image, secrets);
    const { accounts } = this.#options;
    const key = JSON.stringify([image, own, pod && accounts?.reference(image, pod)]);
    let pull = this.#pulls.get(key);
    if (!pull) {
      pull = this.#turns.run(() => this.#pull(image, own, pod)).finally(() => this.#pulls.delete(key));
      this.#pulls.set(key, pull);
    }
    return pull;
  }

  async #pull(
    image: string,
    own: readonly Credential[],
    pod: WantedPod | undefined,
  ): Promise<RegistryAnswer | undefined> {
    const { runtime, records, providers, accounts, shared } = this.#options;
    await Promise.all([records.begin(image), shared?.beforePull()]);
    try {
      // A pod with pull secrets for this image bypasses the cache, because it may see different images than the cache
      // does.
      const cached = own.length === 0 ? await this.#pullCached(image) : undefined;
      if (cached) return cached.isEarlier ? cached.answer : undefined;
      const account = pod && (await accounts?.credential(image, pod));
      const credentials = [...own, ...(account ? [account] : []), ...((await providers?.credentials(image)) ?? [])];
      const outcome = await this.#tryEach(image, credentials).then(
        (taken) => ({ taken, earlier: undefined }),
        async (error: Error) => ({ taken: undefined, earlier: await this.#pullKnown(image, credentials, error) }),
      );
      const there = await runtime.imageStatus(image);
      if (!there) await records.failed(image);
      else if (outcome.earlier) await records.adopted(image, there, outcome.earlier);
      else await records.succeeded(image, there, outcome.taken);
      return outcome.earlier;
    } catch (error) {
      await records.failed(image);
      throw error;
    }
  }

  /** Pulls through the cluster's cache. Returns undefined if the registry must be queried directly. */
  async #pullCached(image: string): Promise<CachedAnswer | undefined> {
    const { runtime, records, shared, signal } = this.#options;
    const cached = await shared?.cached?.(normalizeReference(image)).catch((cause: Error) => {
      throw new RuntimeError('image-pull', cause.message, { cause });
    });
    if (!shared || !cached) return undefined;
    try {
      await shared.during(cached.answer, () => runtime.pullImage(image, undefined, signal));
    } catch (error) {
      if (signal.aborted) throw error;
      return undefined;
    }
    const there = await runtime.imageStatus(image);
    if (there) await records.succeeded(image, there, undefined);
    else await records.failed(image);
    return cached;
  }

  /**
   * If the registry is unavailable, pulls the digest that a node last resolved the name to, provided that the pod may
   * use that image.
   * @throws Error `failure` otherwise, or if this pull fails too
   */
  async #pullKnown(image: string, credentials: readonly Credential[], failure: Error): Promise<RegistryAnswer> {
    const { runtime, records, shared, signal } = this.#options;
    const answer = isRegistryAway(image, failure.message) ? await shared?.find(normalizeReference(image)) : undefined;
    if (!shared || !answer || !records.mayAdopt(image, answer, credentials)) throw failure;
    // "not found" may also be a refusal by the registry, so it does not justify sharing a private image.
    if (failure.message.endsWith('not found') && !('everyPod' in answer.access)) throw failure;
    await shared
      .during(answer, () => runtime.pullImage(image, undefined, signal))
      .catch(() => {
        // The pull of the known digest failed too, for example because no node has the complete image. The registry's
        // error is the more useful one.
        throw failure;
      });
    return answer;
  }

  /**
   * Returns the credential that the registry accepted, or undefined if there was none to try. @throws RuntimeError of
   * the last attempt
   */
  async #tryEach(image: string, credentials: readonly Credential[]): Promise<Credential | undefined> {
    const { runtime, signal } = this.#options;
    for (const credential of credentials.slice(0, -1)) {
      try {
        await runtime.pullImage(image, credential.auth, signal);
        return credential;
      } catch (error) {
        // Try the next credential, unless the registry is unavailable. If all fail, the last error is reported.
        if (isRegistryAway(image, (error as Error).message)) throw error;
      }
    }
    const last = credentials.at(-1);
    await runtime.pullImage(image, last?.auth, signal);
    return last;
  }
}

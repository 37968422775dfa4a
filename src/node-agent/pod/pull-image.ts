/**
 * Gets images onto the node, by their pull policy and with the credentials of pod and node, and says which pods may use one that is there. Pulls of the
 * same image with the same credentials are one pull; no more than a few go on at a time.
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

/** Images of this registry are made on the node; there is nothing to pull them from. */
const LOCAL_REGISTRY = 'trimast.local/';
const DEFAULT_PARALLEL_PULLS = 5;

export type PullPolicy = 'Always' | 'IfNotPresent' | 'Never';

export function pullPolicy(container: Container): PullPolicy {
  const image = container.image ?? '';
  const policy = container.imagePullPolicy ?? (isLatest(image) ? 'Always' : 'IfNotPresent');
  if (policy === 'Always' && image.startsWith(LOCAL_REGISTRY)) return 'IfNotPresent';
  return policy as PullPolicy;
}

/** Images of the cluster's nodes. */
export interface SharedImages {
  beforePull(): Promise<void>;
  /** What its registry has said of an image, by full name; undefined: no node has had it. */
  find(name: string): Promise<RegistryAnswer | undefined>;
  /**
   * What the image is by what the cluster keeps of its registry, which is asked there once for all nodes. Undefined: ask the registry itself.
   *
   * @throws RegistryLimitError when the registry has had enough of this cluster
   */
  cached?(name: string): Promise<CachedAnswer | undefined>;
  /** During `pull` containerd is told that the image is what it was then. */
  during<T>(answer: RegistryAnswer, pull: () => Promise<T>): Promise<T>;
}

export interface CachedAnswer {
  readonly answer: RegistryAnswer;
  /** The registry does not answer now, and this is what it said before. */
  readonly isEarlier: boolean;
}

export interface ImagePullerOptions {
  readonly runtime: Runtime;
  readonly records: ImageRecords;
  /** Of the node. Absent: it has no credentials of its own. */
  readonly providers?: CredentialProviders | undefined;
  /** Of the cluster's own registry. Absent: its images need secrets, too. */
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

  /** Whether a pod with these secrets can have the image, which is on the node, without asking the registry. */
  mayUse(image: string, found: FoundImage, secrets: readonly Secret[], pod?: WantedPod): boolean {
    const { records, accounts } = this.#options;
    const account = pod && accounts?.reference(image, pod);
    const own = account ? [{ auth: { username: '', password: '' }, secret: account }] : [];
    return !records.mustVerify(image, found, [...secretCredentials(image, secrets), ...own]);
  }

  /**
   * Returns what its registry said earlier when that counted because it does not answer now.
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
      // With credentials of its own a pod may see other images than everybody.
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

  /** Undefined: the registry itself has to be asked. */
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

  /** When the registry is away: what it has given to another node, for who may have it. @throws Error `failure` when there is nothing */
  async #pullKnown(image: string, credentials: readonly Credential[], failure: Error): Promise<RegistryAnswer> {
    const { runtime, records, shared, signal } = this.#options;
    const answer = isRegistryAway(image, failure.message) ? await shared?.find(normalizeReference(image)) : undefined;
    if (!shared || !answer || !records.mayAdopt(image, answer, credentials)) throw failure;
    // This may also be a refusal: what is not for everybody needs a clear word.
    if (failure.message.endsWith('not found') && !('everyPod' in answer.access)) throw failure;
    await shared
      .during(answer, () => runtime.pullImage(image, undefined, signal))
      .catch(() => {
        // Nobody has all of it any more: why the registry is needed is what matters.
        throw failure;
      });
    return answer;
  }

  /** The credential that the registry took; undefined: there was none to try. @throws RuntimeError what it said to the last one */
  async #tryEach(image: string, credentials: readonly Credential[]): Promise<Credential | undefined> {
    const { runtime, signal } = this.#options;
    for (const credential of credentials.slice(0, -1)) {
      try {
        await runtime.pullImage(image, credential.auth, signal);
        return credential;
      } catch (error) {
        // The next one may do, unless nobody is there to take it; if none does, the last one's failure is told.
        if (isRegistryAway(image, (error as Error).message)) throw error;
      }
    }
    const last = credentials.at(-1);
    await runtime.pullImage(image, last?.auth, signal);
    return last;
  }
}

/**
 * Lets pods pull from the built-in registry with their service account, without pull secrets. The node requests a token
 * whose only audience is that registry, and never sends it to another registry.
 */
import type { WantedPod } from '../pod/types.ts';
import type { Token, TokenAsk } from '../volumes/pod-tokens.ts';
import type { Credential, SecretReference } from './registry-auth.ts';

const audience = 'registry.trimast.io';
/** The shortest token lifetime that the API allows. It is enough, because the token is used immediately. */
const lifeSeconds = 600;

type AccountPod = Pick<WantedPod, 'metadata' | 'spec'>;

export class PodAccounts {
  readonly #registries: () => readonly string[];
  readonly #issue: (ask: TokenAsk) => Promise<Token>;

  /** `registries` returns the HOST:PORT names of the built-in registry. */
  constructor(registries: () => readonly string[], issue: (ask: TokenAsk) => Promise<Token>) {
    this.#registries = registries;
    this.#issue = issue;
  }

  /**
   * Returns the reference that represents the pod's service account in the image pull records. Undefined if the image
   * is from another registry.
   */
  reference(image: string, { metadata, spec }: AccountPod): SecretReference | undefined {
    if (!this.#registries().some((registry) => image.startsWith(`${registry}/`))) return undefined;
    const { namespace } = metadata;
    const name = `serviceaccount/${spec.serviceAccountName ?? 'default'}`;
    return { namespace, name, uid: `${namespace}/${name}` };
  }

  /**
   * Returns the pod's credential for the built-in registry, or undefined if the image is from another registry. If no
   * token can be issued, for example because no master responds, the password is empty. The pull can then still succeed
   * from other nodes.
   */
  async credential(image: string, pod: AccountPod): Promise<Credential | undefined> {
    const secret = this.reference(image, pod);
    if (!secret) return undefined;
    const { namespace, name: podName, uid: podUid } = pod.metadata;
    const serviceAccount = pod.spec.serviceAccountName ?? 'default';
    const ask = { namespace, serviceAccount, podName, podUid, audience, expirationSeconds: lifeSeconds };
    const password = await this.#issue(ask).then(
      ({ token }) => token,
      () => '',
    );
    return { auth: { username: 'pod', password }, secret };
  }
}

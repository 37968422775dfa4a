/**
 * A node's API calls for CSI volumes: reads CSIDrivers, attachments and Secrets, requests service account tokens, and
 * records expansions in claims.
 */
import type { CSIPersistentVolumeSource, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver, VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import type { Quantity } from '../../../api/meta/quantity.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { attachmentName } from '../../../api/volume-binding/attachment.ts';
import { grown, isNodeToGrow } from '../../../api/volume-binding/growth.ts';
import { sleep } from '../../../lib/async/sleep.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { NodeApi } from '../../session/node-api.ts';
import type { Token, TokenAsk } from '../pod-tokens.ts';
import { readVolumeSecret, type SecretName, type Texts } from '../volume-secret.ts';
import type { CsiOptions } from './index.ts';

export interface ClusterAccess {
  readonly api: NodeApi;
  issueToken(ask: TokenAsk): Promise<Token>;
}

interface Held extends Token {
  readonly renewAtMs: number;
}

const DEFAULT_TOKEN_SECONDS = 3_600;
/** A token is renewed after this fraction of its lifetime, as in kubelet. */
const RENEW_AFTER_SHARE = 0.8;
/** How long to wait for an attachment. After this, the pod gets an event with the cause, and the mount is retried. */
const ATTACH_TIMEOUT_MS = 10_000;
const ATTACH_LOOK_MS = 200;

export class ClusterFacts {
  readonly #access: () => Promise<ClusterAccess>;
  readonly #nodeName: string;
  readonly #clock: Clock;
  /** The cached tokens, by pod UID and then by lifetime and audience. */
  readonly #tokens = new Map<string, Map<string, Held>>();
  /** The last known CSIDriver objects, used while no master responds. */
  readonly #drivers = new Map<string, CSIDriver | undefined>();

  constructor({ cluster, nodeName, clock }: Pick<CsiOptions, 'cluster' | 'nodeName' | 'clock'>) {
    this.#access = cluster;
    this.#nodeName = nodeName;
    this.#clock = clock;
  }

  /** Returns undefined if the driver has no CSIDriver object, in which case the defaults apply. */
  async driver(name: string): Promise<CSIDriver | undefined> {
    try {
      const found = await (await this.#access()).api.get<CSIDriver>(resources.csiDrivers, { name });
      this.#drivers.set(name, found);
    } catch (error) {
      if (isReason(error, 'NotFound')) this.#drivers.set(name, undefined);
      else if (!this.#drivers.has(name)) throw error;
    }
    return this.#drivers.get(name);
  }

  /**
   * Waits for the volume to be attached to this node, and returns the attachment metadata.
   * @throws Error when attaching fails or takes too long
   */
  async attachment(volume: string, csi: CSIPersistentVolumeSource): Promise<Texts> {
    const name = attachmentName(csi, this.#nodeName);
    const deadlineMs = this.#clock.monotonicMs() + ATTACH_TIMEOUT_MS;
    const { api } = await this.#access();
    for (;;) {
      const { metadata, status } = await api
        .get<VolumeAttachment>(resources.volumeAttachments, { name })
        // The node authorizer also responds with Forbidden for an attachment that does not exist yet.
        .catch((error: unknown) => {
          if (isReason(error, 'NotFound') || isReason(error, 'Forbidden'))
            return { metadata: undefined, status: undefined };
          throw error;
        });
      if (status?.attached && !metadata?.deletionTimestamp) return status.attachmentMetadata ?? {};
      if (status?.attachError?.message)
        throw new Error(`volume "${volume}" cannot be attached to this node: ${status.attachError.message}`);
      if (this.#clock.monotonicMs() > deadlineMs)
        throw new Error(`volume "${volume}" is not attached to this node yet`);
      await sleep(ATTACH_LOOK_MS, { clock: this.#clock });
    }
  }

  /** Records in the claim's status that its file system has been expanded to `size`. */
  async hasGrown({ metadata }: PersistentVolumeClaim, size: Quantity): Promise<void> {
    const { api } = await this.#access();
    const name = { namespace: metadata?.namespace, name: metadata!.name! };
    const claim = await api.get<PersistentVolumeClaim>(resources.persistentVolumeClaims, name);
    // Another node may have updated the claim already, or another expansion may have begun.
    if (!isNodeToGrow(claim)) return;
    await api.update(resources.persistentVolumeClaims, { ...claim, status: grown(claim.status, size) }, 'status');
  }

  /**
   * Returns the Secret's data, or an empty object if no Secret is named. @throws Error if it cannot be read, for
   * example because it is missing
   */
  async secret(secret: SecretName = {}): Promise<Texts> {
    return secret.name ? readVolumeSecret((await this.#access()).api, secret) : {};
  }

  /** Returns the service account tokens that the driver requests, as a volume context entry. */
  async tokens({ metadata, spec }: WantedPod, about: CSIDriver | undefined): Promise<Texts> {
    const asked = about?.spec.tokenRequests ?? [];
    if (asked.length === 0) return {};
    const tokens = await Promise.all(
      asked.map(async ({ audience, expirationSeconds = DEFAULT_TOKEN_SECONDS }) => {
        const { token, expiresAtMs } = await this.#token({ metadata, spec }, audience, expirationSeconds);
        return [audience, { token, expirationTimestamp: new Date(expiresAtMs).toISOString() }] as const;
      }),
    );
    return { 'csi.storage.k8s.io/serviceAccount.tokens': JSON.stringify(Object.fromEntries(tokens)) };
  }

  /** Drops the pod's tokens once its volumes are released. */
  forget(podUid: string): void {
    this.#tokens.delete(podUid);
  }

  async #token({ metadata, spec }: WantedPod, audience: string, expirationSeconds: number): Promise<Token> {
    const held = this.#tokens.get(metadata.uid) ?? new Map<string, Held>();
    const key = `${expirationSeconds} ${audience}`;
    const nowMs = this.#clock.nowMs();
    const before = held.get(key);
    // Reuses the cached token, unless it is due for renewal or its renewal time is more than a whole lifetime away,
    // which means that the clock was wrong.
    if (before && before.renewAtMs > nowMs && before.renewAtMs <= nowMs + expirationSeconds * 1_000) return before;
    const token = await (await this.#access()).issueToken({
      namespace: metadata.namespace,
      serviceAccount: spec.serviceAccountName ?? 'default',
      podName: metadata.name,
      podUid: metadata.uid,
      audience,
      expirationSeconds,
    });
    held.set(key, { ...token, renewAtMs: nowMs + (token.expiresAtMs - nowMs) * RENEW_AFTER_SHARE });
    this.#tokens.set(metadata.uid, held);
    return token;
  }
}

/**
 * Provides the content of `clusterTrustBundle` and `podCertificate` sources, from the objects that the node's session
 * delivers.
 */
import { join } from 'node:path';
import type {
  ClusterTrustBundleProjection,
  PodCertificateProjection,
  Volume,
  VolumeProjection,
} from '../../../api/generated/types/core-v1.ts';
import { type PodCertificateStatuses, type TrustAnchors, trustQueryName } from '../../../api/meta/pod-projections.ts';
import type { Clock } from '../../../lib/clock.ts';
import { MissingObjectError } from '../../pod/env.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { NodeApi } from '../../session/node-api.ts';
import type { WantedSet } from '../../session/wanted-set.ts';
import { ensureRequest } from './certificate-request.ts';
import { PodCertificate } from './pod-certificate.ts';

/**
 * How long the first volume setup waits for the signer. A signer that responds within this time causes no FailedMount
 * event.
 */
const FIRST_ANSWER_MS = 2_000;

export interface ProjectionNode {
  readonly api: NodeApi;
  readonly wanted: Pick<WantedSet, 'get' | 'subscribe'>;
  refreshVolumes(podUid: string): void;
  recordPodEvent(podUid: string, type: 'Warning', reason: string, message: string): void;
}

export interface ProjectionsOptions {
  readonly node: Promise<ProjectionNode>;
  /** The node's tmpfs. It is mounted before a volume is prepared, and a pod's directory is removed after `release`. */
  readonly memoryRoot: string;
  readonly clock: Clock;
}

/** The files of one projection source: their text, by path in the volume. */
export type SourceFiles = ReadonlyMap<string, string>;
/** Reads a file of a volume that has already been written, and that containers may be using. */
export type Published = (path: string) => Promise<string | undefined>;

interface PodCertificates {
  readonly byStateFile: Map<string, PodCertificate>;
  readonly unsubscribe: () => void;
}

export class Projections {
  readonly #options: ProjectionsOptions;
  readonly #pods = new Map<string, PodCertificates>();
  #isStopped = false;

  constructor(options: ProjectionsOptions) {
    this.#options = options;
  }

  /**
   * Returns the files of the volume's trust bundle and certificate sources. If the volume was written before
   * (`published`), an unavailable source keeps its old files, so that a deleted bundle does not block the rotation of a
   * certificate in the same volume.
   * @throws MissingObjectError
   */
  async filesOf(pod: WantedPod, volume: Volume, published?: Published): Promise<Map<VolumeProjection, SourceFiles>> {
    const node = await this.#options.node;
    const certificates = await this.#startCertificates(node, pod);
    const files = new Map<VolumeProjection, SourceFiles>();
    for (const [index, source] of (volume.projected?.sources ?? []).entries()) {
      const { clusterTrustBundle: bundle, podCertificate: certificate } = source;
      try {
        if (bundle) files.set(source, bundleFiles(node, pod, bundle));
        else if (certificate)
          files.set(source, certificateFiles(certificate, certificates.get(this.#stateFile(pod, volume, index))!));
      } catch (error) {
        if (!published || !(error instanceof MissingObjectError)) throw error;
        const message = `volume "${volume.name}" keeps its previous files: ${error.message}`;
        node.recordPodEvent(pod.metadata.uid, 'Warning', 'FailedMount', message);
        files.set(source, await publishedFiles(source, published));
      }
    }
    return files;
  }

  async release(podUid: string): Promise<void> {
    const held = this.#pods.get(podUid);
    if (!held) return;
    this.#pods.delete(podUid);
    held.unsubscribe();
    await Promise.all([...held.byStateFile.values()].map((certificate) => certificate.stop()));
  }

  /** Stops all certificate renewals, and leaves their files for the next agent process. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.#pods.keys()].map((podUid) => this.release(podUid)));
  }

  /** Starts the certificates of all the pod's volumes together, so that their requests run concurrently. */
  async #startCertificates(node: ProjectionNode, pod: WantedPod): Promise<ReadonlyMap<string, PodCertificate>> {
    if (this.#isStopped) throw new MissingObjectError('the agent is stopping');
    const known = this.#pods.get(pod.metadata.uid);
    const { byStateFile } = known ?? this.#track(node, pod);
    const all = [...byStateFile.values()];
    await Promise.all(all.map((certificate) => certificate.start()));
    if (known) return byStateFile;
    const timeout = Promise.withResolvers<void>();
    const cancel = this.#options.clock.setTimer(FIRST_ANSWER_MS, timeout.resolve);
    await Promise.race([timeout.promise, Promise.all(all.map(({ firstOutcome }) => firstOutcome))]);
    cancel();
    return byStateFile;
  }

  #track(node: ProjectionNode, pod: WantedPod): PodCertificates {
    const { namespace, name, uid } = pod.metadata;
    const statuses = () => node.wanted.get('podcertificates', namespace, name) as PodCertificateStatuses | undefined;
    const byStateFile = new Map<string, PodCertificate>();
    for (const volume of pod.spec.volumes ?? []) {
      for (const [index, { podCertificate: source }] of (volume.projected?.sources ?? []).entries()) {
        if (!source) continue;
        const stateFile = this.#stateFile(pod, volume, index);
        const certificate = new PodCertificate({
          source,
          stateFile,
          clock: this.#options.clock,
          request: (key) => ensureRequest(node.api, pod, source, key),
          delivered: (requestName) => statuses()?.requests[requestName],
          onIssued: () => node.refreshVolumes(uid),
          warn: (reason, message) => node.recordPodEvent(uid, 'Warning', reason, message),
        });
        byStateFile.set(stateFile, certificate);
      }
    }
    const unsubscribe = node.wanted.subscribe({ resource: 'podcertificates', namespace, name }, () => {
      for (const certificate of byStateFile.values()) certificate.wake();
    });
    const held = { byStateFile, unsubscribe };
    this.#pods.set(uid, held);
    return held;
  }

  /** The directory cannot clash with a volume, because volume names never start with a dot. */
  #stateFile({ metadata }: WantedPod, volume: Volume, index: number): string {
    return join(this.#options.memoryRoot, metadata.uid, '.certificates', `${volume.name}.${index}.json`);
  }
}

function bundleFiles(node: ProjectionNode, { metadata }: WantedPod, source: ClusterTrustBundleProjection): SourceFiles {
  const found = node.wanted.get('trustanchors', metadata.namespace, trustQueryName(source));
  const anchors = found as TrustAnchors | undefined;
  // Even an optional source must wait for the master's response, because matching bundles may exist.
  if (!anchors)
    throw new MissingObjectError(
      'no master has sent the ClusterTrustBundles yet: if this persists, check that all masters are upgraded',
    );
  if (anchors.problem) throw new MissingObjectError(anchors.problem);
  if (anchors.bundles > 0 || source.optional) return new Map([[source.path, anchors.pem]]);
  throw new MissingObjectError(
    source.name === undefined
      ? `no ClusterTrustBundle of signer "${source.signerName}" matches the labelSelector`
      : `clustertrustbundle "${source.name}" not found`,
  );
}

function certificateFiles(source: PodCertificateProjection, { credential, problem }: PodCertificate): SourceFiles {
  if (!credential) throw new MissingObjectError(problem);
  const { keyPem, chainPem } = credential;
  const files = new Map<string, string>();
  if (source.credentialBundlePath) files.set(source.credentialBundlePath, keyPem + chainPem);
  if (source.keyPath) files.set(source.keyPath, keyPem);
  if (source.certificateChainPath) files.set(source.certificateChainPath, chainPem);
  return files;
}

async function publishedFiles(source: VolumeProjection, published: Published): Promise<SourceFiles> {
  const { credentialBundlePath, keyPath, certificateChainPath } = source.podCertificate ?? {};
  const files = new Map<string, string>();
  for (const path of [source.clusterTrustBundle?.path, credentialBundlePath, keyPath, certificateChainPath]) {
    const text = path ? await published(path) : undefined;
    if (path && text !== undefined) files.set(path, text);
  }
  return files;
}

/**
 * Starts sharing this node's images with other nodes (src/registry/sharing) as soon as containerd responds. Until then,
 * pulls work without sharing and without the pull-through cache.
 */
import { RuntimeService } from '../../gen/runtime/v1/api_pb.ts';
import { type Blob, ImageSharing, type ImageSharingOptions } from '../../registry/sharing/index.ts';
import type { CachedAnswer } from '../pod/pull-image.ts';
import { containerdClient } from '../runtime/containerd-client.ts';
import type { RegistryAnswer } from './registry-answer.ts';

const CALL_TIMEOUT_MS = 5_000;
const RETRY_MS = 1_000;
/**
 * Every pod may use the images that the pull-through cache's account can access, so cached images need no verification.
 */
const forAll = { everyPod: true } as const;

export class NodeImages {
  readonly #options: Omit<ImageSharingOptions, 'containerdRoot'> & { readonly socket: string };
  #sharing: ImageSharing | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(options: Omit<ImageSharingOptions, 'containerdRoot'> & { readonly socket: string }) {
    this.#options = options;
  }

  /**
   * Starts sharing, and resolves after the first attempt. Failed attempts are retried in the background until one
   * succeeds.
   */
  async start(): Promise<void> {
    const { socket, logger } = this.#options;
    try {
      const sharing = await ImageSharing.start({ ...this.#options, containerdRoot: await rootOf(socket) });
      if (this.#isStopped) sharing.stop();
      else this.#sharing = sharing;
    } catch (error) {
      logger.info({ reason: (error as Error).message }, 'images are not shared with other nodes yet');
      if (!this.#isStopped) this.#timer = setTimeout(() => void this.start(), RETRY_MS);
    }
  }

  /** Prepares image sharing for a pull. Call it before containerd pulls an image. */
  async beforePull(): Promise<void> {
    await this.#sharing?.prepare();
  }

  /**
   * Runs `pull`. If sharing has started, containerd is told meanwhile that the image name resolves to the given digest.
   */
  async during<T>({ name, digest }: RegistryAnswer, pull: () => Promise<T>): Promise<T> {
    if (!this.#sharing) return pull();
    return this.#sharing.during(name, digest, pull);
  }

  /**
   * Resolves an image name through the cluster's pull-through cache. Returns undefined if the image's registry must be
   * queried directly. @throws RegistryLimitError
   */
  async cached(name: string): Promise<CachedAnswer | undefined> {
    const [, registry = '', path = '', reference = ''] = /^([^/]+)\/([^:@]+)[:@](.+)$/.exec(name) ?? [];
    if (!this.#sharing || path === '') return undefined;
    const found = await this.#options.cache?.resolve({ registry, path }, reference);
    if (!found) return undefined;
    const { digest, earlier } = found;
    const answer = { name, digest, atMs: earlier?.atMs ?? Date.now(), reason: earlier?.reason, access: forAll };
    return { answer, isEarlier: earlier !== undefined };
  }

  /** Returns a blob to serve to another node. Undefined if this node does not offer it, or sharing has not started. */
  async offer(digest: string): Promise<Blob | undefined> {
    return this.#sharing?.offer(digest);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#sharing?.stop();
    this.#options.cache?.close();
  }
}

/** Returns containerd's root directory. @throws Error when containerd does not respond or does not report it */
async function rootOf(socket: string): Promise<string> {
  const runtime = containerdClient(RuntimeService, socket);
  try {
    const limit = { deadline: Date.now() + CALL_TIMEOUT_MS };
    const { info } = await runtime.unary(RuntimeService.method.status, { verbose: true }, limit);
    const { containerdRootDir } = JSON.parse(info.config ?? '{}') as { containerdRootDir?: string };
    if (!containerdRootDir) throw new Error('containerd did not report its root directory');
    return containerdRootDir;
  } finally {
    runtime.close();
  }
}

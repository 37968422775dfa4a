/** A registry's resolution of an image name, for this node or another one. Pure. */
import type { ImageAccess } from './image-access.ts';

export interface RegistryAnswer {
  /** The full name, with the registry and a tag or digest. */
  readonly name: string;
  /** The digest of the manifest that the name resolved to. */
  readonly digest: string;
  readonly atMs: number;
  /** Why this earlier resolution is being used. If absent, the reason is that the registry does not respond. */
  readonly reason?: string | undefined;
  /** The pods that may use the image. */
  readonly access: ImageAccess;
}

/**
 * Whether a pull failed because the registry is unreachable, failing or rate-limiting, in which case an earlier
 * resolution may be used. containerd reports the cause only as text. For an image with a digest, "not found" counts
 * too: containerd 2 reports that whatever the cause, and the content of a digest cannot change.
 */
export function isRegistryAway(image: string, message: string): boolean {
  if (image.includes('@') && message.endsWith('not found')) return true;
  return /failed to do request|dial tcp|i\/o timeout|no such host|TLS handshake timeout|connection re(?:fused|set)|\b(?:429|50[0-4]) [A-Z]/.test(
    message,
  );
}

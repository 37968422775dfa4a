import { definePlugin, maxScore } from '../../framework/plugin.ts';

const mebibyte = 1024 * 1024;
/**
 * The score is 0 up to `leastBytes` of images on the node, which are quick to pull. It reaches its maximum at
 * `mostBytesPerContainer` per image of the pod. Sizes are first scaled by `Image.share`.
 */
const leastBytes = 23 * mebibyte;
const mostBytesPerContainer = 1000 * mebibyte;

interface Image {
  readonly name: string;
  /**
   * The fraction of the candidate nodes that have the image. It scales the score, so that a rare image does not attract
   * all pods to a few nodes.
   */
  readonly share: number;
}

/** Prefers nodes that already have the pod's images, weighted by size. */
export const imageLocality = definePlugin<undefined, readonly Image[]>({
  name: 'ImageLocality',
  preScore({ shape }, nodes, cluster) {
    if (!cluster.hasImages) return undefined;
    const images = shape.images.map((image) => {
      const name = normalized(image);
      return { name, share: nodes.filter((node) => node.images.has(name)).length / nodes.length };
    });
    return images.some(({ share }) => share > 0) ? images : undefined;
  },
  score(_pod, node, images) {
    const bytes = images.reduce((sum, { name, share }) => sum + (node.images.get(name) ?? 0) * share, 0);
    const most = mostBytesPerContainer * images.length;
    return (maxScore * (Math.min(most, Math.max(leastBytes, bytes)) - leastBytes)) / (most - leastBytes);
  },
});

/** Adds the default tag, because nodes report images with a tag. */
function normalized(image: string): string {
  return image.lastIndexOf(':') > image.lastIndexOf('/') ? image : `${image}:latest`;
}

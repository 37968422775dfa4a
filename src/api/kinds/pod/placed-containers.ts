/** All containers of a pod or template, each with its field path. */
import type { Container, PodSpec } from '../../generated/types/core-v1.ts';

const lists = ['initContainers', 'containers', 'ephemeralContainers'] as const;

export interface PlacedContainer {
  readonly container: Container;
  readonly list: (typeof lists)[number];
  readonly field: string;
}

export function containersOf(spec: PodSpec, field: string): PlacedContainer[] {
  return lists.flatMap((list) =>
    (spec[list] ?? []).map((container, index) => ({
      container: container as Container,
      list,
      field: `${field}.${list}[${index}]`,
    })),
  );
}

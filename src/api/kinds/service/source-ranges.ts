/**
 * Determines which clients a Service's load balancer admits. As in Kubernetes, `spec.loadBalancerSourceRanges` takes
 * precedence over the annotation.
 */
import type { Service } from '../../generated/types/core-v1.ts';
import { parseCidr } from '../../meta/ip.ts';

export const sourceRangesAnnotation = 'service.beta.kubernetes.io/load-balancer-source-ranges';

export interface SourceRanges {
  /** The allowed CIDR ranges. An empty list admits every client, unless `invalid` is set. */
  readonly ranges: readonly string[];
  /** The first value that is not a CIDR range. If set, no client may be admitted. */
  readonly invalid?: string;
}

export function sourceRangesOf({ metadata, spec }: Service): SourceRanges {
  const annotation = metadata?.annotations?.[sourceRangesAnnotation]?.trim();
  const field = spec?.loadBalancerSourceRanges ?? [];
  // Treat the annotation `0.0.0.0/0`, the Kubernetes default, as no restriction. As in k3s, it admits IPv6 clients too.
  if (field.length === 0 && annotation === '0.0.0.0/0') return { ranges: [] };
  const ranges = (field.length > 0 || !annotation ? field : annotation.split(',')).map((range) => range.trim());
  const invalid = ranges.find((range) => !parseCidr(range));
  return invalid === undefined ? { ranges } : { ranges: [], invalid };
}

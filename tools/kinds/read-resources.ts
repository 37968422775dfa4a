/** The resources and feature gates of a release, from the lists that Kubernetes generates for its own checks. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { Release } from './release.ts';

export interface Resource {
  /** `v1` or `GROUP/VERSION`. */
  readonly groupVersion: string;
  /** `pods` or `pods/status`. */
  readonly name: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly singularName: string;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  /** Set for a subresource whose kind is in another group-version. */
  readonly group?: string;
  readonly version?: string;
}

export interface Gate {
  readonly default: boolean;
  readonly lockToDefault: boolean;
  readonly preRelease: string;
}

/** Returns the resources of all API versions, including alpha and beta, in discovery order. */
export function readResources(release: Release): Resource[] {
  const read = (file: string) =>
    JSON.parse(readFileSync(join(release.module('kubernetes'), 'api/discovery', `${file}.json`), 'utf8'));
  const groups: { versions: { groupVersion: string }[] }[] = read('apis').groups;
  const files = groups.flatMap(({ versions }) => versions.map((one) => `apis__${one.groupVersion.replace('/', '__')}`));
  return ['api__v1', ...files].flatMap((file) => {
    const { groupVersion, resources } = read(file);
    return resources.map((resource: object) => ({ groupVersion, ...resource }));
  });
}

/** Whether the resource's API version is stable. Kubernetes enables no alpha or beta version by default. */
export function isStable({ groupVersion }: Resource): boolean {
  return /(^|\/)v\d+$/.test(groupVersion);
}

/** Returns the state of each feature gate in this release. */
export function readGates(release: Release): Record<string, Gate> {
  const file = join(release.module('kubernetes'), 'test/compatibility_lifecycle/reference/versioned_feature_list.yaml');
  const list: { name: string; versionedSpecs: (Gate & { version: string })[] }[] = parse(readFileSync(file, 'utf8'));
  const minorOf = (version: string) => Number(version.split('.')[1]);
  const gates: Record<string, Gate> = {};
  for (const { name, versionedSpecs } of list) {
    const current = versionedSpecs.findLast(({ version }) => minorOf(version) <= minorOf(release.minor));
    if (current) gates[name] = current;
  }
  return gates;
}

/** Writes the default roles and bindings of a release to `src/apiserver/authorization/rbac/default-policy.json`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { Release } from './release.ts';

interface PolicyObject {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly labels?: Record<string, string> };
  readonly rules?: readonly object[] | null;
  readonly aggregationRule?: object;
  readonly roleRef?: { readonly kind: string; readonly name: string };
  readonly subjects?: readonly object[];
}

const files = [
  'cluster-roles',
  'controller-roles',
  'namespace-roles',
  'cluster-role-bindings',
  'controller-role-bindings',
  'namespace-role-bindings',
];
const bootstrapLabel = 'kubernetes.io/bootstrapping';
const output = new URL('../../src/apiserver/authorization/rbac/default-policy.json', import.meta.url);

export function writeRbac(release: Release): void {
  const folder = join(release.module('kubernetes'), 'plugin/pkg/auth/authorizer/rbac/bootstrappolicy/testdata');
  const objects = files.flatMap((file) => {
    const list = parse(readFileSync(join(folder, `${file}.yaml`), 'utf8')) as { items: PolicyObject[] };
    return list.items.map(compact);
  });
  writeFileSync(output, `[\n${objects.map((object) => JSON.stringify(object)).join(',\n')}\n]\n`);
  console.log(`wrote ${objects.length} roles and bindings`);
}

function compact({ kind, metadata, rules, aggregationRule, roleRef, subjects }: PolicyObject): object {
  const { [bootstrapLabel]: _, ...labels } = metadata.labels ?? {};
  return {
    kind,
    name: metadata.name,
    ...(metadata.namespace && { namespace: metadata.namespace }),
    ...(Object.keys(labels).length > 0 && { labels }),
    ...(aggregationRule && { aggregationRule }),
    ...(rules && { rules }),
    ...(roleRef && { roleRef: { kind: roleRef.kind, name: roleRef.name } }),
    ...(subjects && { subjects }),
  };
}

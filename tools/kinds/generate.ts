/**
 * Regenerates the schemas, types, descriptions, default RBAC policy and test data that are derived from a Kubernetes
 * release. `generate-grpc.ts` regenerates the gRPC contracts. See docs/internals/following-upstream.md.
 *
 *   node tools/kinds/generate.ts RELEASE
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generatedFolder, projectRoot, readGenerated, writeGenerated } from './files.ts';
import { mergeRelease } from './merge.ts';
import { omitDisabled } from './omit-disabled.ts';
import { readMessages } from './read-messages.ts';
import { isStable, type Resource, readGates, readResources } from './read-resources.ts';
import { readSchemas } from './read-schemas.ts';
import { openRelease } from './release.ts';
import { writeDescriptions } from './write-descriptions.ts';
import { writeRbac } from './write-rbac.ts';
import { writeTypes } from './write-types.ts';

function generate(version: string): void {
  const release = openRelease(version);
  const served = readGenerated();
  if (release.minor.localeCompare(openRelease(served.release.version).minor, 'en', { numeric: true }) < 0) {
    throw new Error(
      `Kubernetes ${release.version} is older than ${served.release.version}, from which the current files were generated`,
    );
  }
  const schemas = readSchemas(release);
  const upstream = { ...release, schemas, ...readMessages(release, schemas), gates: readGates(release) };
  const { omitted, ...enabled } = omitDisabled(upstream, served.schemas);
  for (const field of omitted) console.log(`omitted a field whose feature gate is off by default: ${field}`);
  const merged = mergeRelease(served, { ...release, ...enabled });
  writeGenerated(merged);
  writeTypes(join(generatedFolder, 'types'), merged.schemas);
  writeDescriptions(release, merged.schemas);
  writeRbac(release);
  const lines = readResources(release).filter(isStable).map(discoveryLine);
  writeFileSync(join(projectRoot, 'src/api/discovery/testdata/kubernetes.txt'), `${lines.join('\n')}\n`);
  const enabledGates = Object.keys(upstream.gates).filter((name) => upstream.gates[name]!.default);
  writeFileSync(join(projectRoot, 'src/api/support/testdata/default-gates.txt'), `${enabledGates.sort().join('\n')}\n`);
  console.log(`generated ${Object.keys(merged.schemas).length} definitions from Kubernetes ${release.version}`);
  console.log('Next: define the new kinds, then run node tools/kinds/generate-grpc.ts');
}

/** Formats a resource as the discovery test compares it. */
function discoveryLine(resource: Resource): string {
  const { groupVersion, name, kind, namespaced, singularName, shortNames = [], categories = [] } = resource;
  const verbs = resource.verbs.join(',');
  const [, subresource] = name.split('/');
  if (subresource) {
    return `  ${subresource} ${kind} ${verbs}${resource.version ? ` of ${resource.group}/${resource.version}` : ''}`;
  }
  const scope = namespaced ? 'namespaced' : 'cluster';
  const where = groupVersion === 'v1' ? 'core/v1' : groupVersion;
  return `${where} ${name} ${kind} ${scope} ${singularName} ${verbs} short:${shortNames} in:${categories}`;
}

const [version, ...extra] = process.argv.slice(2);
if (!version || extra.length > 0) {
  console.error('usage: node tools/kinds/generate.ts RELEASE   (such as 1.37.3)');
  process.exit(2);
}
try {
  generate(version);
} catch (error) {
  console.error((error as Error).message);
  process.exit(1);
}

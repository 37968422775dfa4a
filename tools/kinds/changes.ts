/**
 * Prints what a Kubernetes release adds, changes and removes. It modifies no file in the repository.
 *
 *   node tools/kinds/changes.ts TO         compares with the release that the tree was generated from
 *   node tools/kinds/changes.ts FROM TO
 */
import { compareReleases, type Facts } from './compare.ts';
import { readGenerated } from './files.ts';
import { readGates, readResources } from './read-resources.ts';
import { readSchemas } from './read-schemas.ts';
import { openRelease } from './release.ts';

function factsOf(version: string): Facts {
  const release = openRelease(version);
  return {
    version: release.version,
    resources: readResources(release),
    schemas: readSchemas(release),
    gates: readGates(release),
  };
}

const [to, from, ...extra] = process.argv.slice(2).reverse();
if (!to || extra.length > 0) {
  console.error('usage: node tools/kinds/changes.ts [FROM] TO   (releases, such as 1.37.3)');
  process.exit(2);
}
try {
  process.stdout.write(compareReleases(factsOf(from ?? readGenerated().release.version), factsOf(to)));
} catch (error) {
  console.error((error as Error).message);
  process.exit(1);
}

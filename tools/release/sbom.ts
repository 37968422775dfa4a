/** A software bill of materials in CycloneDX 1.6. The functions have no side effects. */

export interface Dependency {
  readonly name: string;
  readonly version: string;
  readonly license: string;
}

/** Reads the headings that `tools/package/licenses.ts` writes for every bundled npm package. */
export function bundledPackages(licenses: string): Dependency[] {
  const headings = licenses.matchAll(/^=== (\S+) (\S+) \((.*)\) ===$/gm);
  return [...headings].map(([, name = '', version = '', license = '']) => ({ name, version, license }));
}

export function billOfMaterials(product: Dependency, nodeVersion: string, packages: readonly Dependency[]) {
  const component = (type: string, source: string, { name, version, license }: Dependency) => {
    const purl = `pkg:${source}/${name.replace('@', '%40')}@${version}`;
    return { type, name, version, purl, licenses: [{ expression: license }] };
  };
  const unique = new Map(packages.map((one) => [`${one.name}@${one.version}`, one]));
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: component('application', 'generic', product) },
    components: [
      component('platform', 'generic', { name: 'node', version: nodeVersion, license: 'MIT' }),
      ...[...unique.keys()].sort().map((key) => component('library', 'npm', unique.get(key)!)),
    ],
  };
}

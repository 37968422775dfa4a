import { dns1123Label } from '../../meta/names.ts';

/** Warns if a name is not a DNS label. `use` explains why that matters; by default, for pod names and hostnames. */
export function nameWarnings(
  name: string | undefined,
  use = 'this is used in Pod names and hostnames, which can result in surprising behavior',
): string[] {
  const problem = dns1123Label(name ?? '');
  return problem ? [`metadata.name: ${use}; a DNS label is recommended: [${problem}]`] : [];
}

/**
 * The reference cluster runs an older Kubernetes version than the one that Trimast serves, so lines that name these
 * newer features are not compared.
 */
const newNames = [
  'cluster-?trust-?bundle',
  'device-?taint-?(rules|eviction)',
  'mutatingadmissionpolic',
  'podcertificaterequest',
  'storagemigration\\.k8s\\.io',
  'storage-version-migrator',
];

/** Pairs of a command pattern and the lines to ignore in its output. */
const newLines: readonly (readonly [command: RegExp, line: RegExp])[] = [
  [/api-|apiservices|openapi\/v3|clusterrole|can-i --list/, new RegExp(newNames.join('|'))],
  [/explain pods /, /^ {12,}message\t<string>$/],
  [/explain hpa /, /^ {8}observedGeneration\t<integer>$/],
  [/get hpa .*-o yaml/, /^ +generation: /],
  [/get --raw \/version/, /"minor":/],
  [/^kubectl version/, /Server Version:/],
];

export function withoutNewLines(answer: string, command: string): string {
  const patterns = newLines.filter(([printedBy]) => printedBy.test(command));
  return answer
    .split('\n')
    .filter((line) => !patterns.some(([, pattern]) => pattern.test(line)))
    .join('\n');
}

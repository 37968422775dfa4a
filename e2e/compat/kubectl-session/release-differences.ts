/** The reference is an older Kubernetes than the one that Trimast serves. Lines about what came since are not compared. */
const newNames = [
  'cluster-?trust-?bundle',
  'device-?taint-?(rules|eviction)',
  'mutatingadmissionpolic',
  'podcertificaterequest',
  'storagemigration\\.k8s\\.io',
  'storage-version-migrator',
];

/** By the commands that print them. */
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

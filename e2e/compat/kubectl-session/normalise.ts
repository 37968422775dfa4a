/**
 * Prepares kubectl's output for comparison: replaces values that differ between clusters or runs with placeholders, and
 * removes known differences.
 */
const alphabet = '[bcdfghjklmnpqrstvwxz2456789]';

const rules: readonly (readonly [RegExp, string])[] = [
  [/https:\/\/[\w.[\]:-]+:\d+/g, 'SERVER'],
  [/\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b/g, 'UID'],
  [/\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)/g, 'TIME'],
  [/\b\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d [+-]\d{4}/g, 'TIME'],
  [/("?resource ?version"?: *)"?\d+"?/gi, '$1VERSION'],
  [/\beyJ[\w-]+\.[\w-]+\.[\w-]+/g, 'TOKEN'],
  [/\b\d{1,3}\.\d{1,3}\.\d{1,3}\.\d{1,3}(\/\d+)?\b/g, 'ADDRESS'],
  [/\b3[0-2]\d{3}\b/g, 'NODE-PORT'],
  [/\bADDRESS:\d+\b/g, 'ADDRESS'],
  [/\bhollow-\d+\b/g, 'NODE'],
  [/\bkube-api-access-[a-z0-9]{5}\b/g, 'kube-api-access-RANDOM'],
  [new RegExp(`\\bweb-${alphabet}{5}\\b`, 'g'), 'web-RANDOM'],
  [new RegExp(`-${alphabet}{8,10}-${alphabet}{5}\\b`, 'g'), '-HASH-RANDOM'],
  [new RegExp(`([-=]|pod-template-hash"?: ?"?)${alphabet}{8,10}\\b`, 'g'), '$1HASH'],
  [/(?<=^|[\s(])(\d+[smhd])+(?=$|[\s),])/gm, 'AGE'],
];

/**
 * Output that is not compared, and why:
 *
 * - Pod status from hollow nodes: the reference simulates nodes with another program, which reports no containers.
 * - The metrics API: it is built into Trimast but not into kube-apiserver.
 * - The volume snapshot kinds: Trimast has them built in, while other clusters install them.
 * - The kinds and roles for volume backups, log collection and the image registry: only Trimast has them.
 * - Error details beyond code, reason and field: the etcd key, the patched object (Trimast prints the patch), and the
 *   failing part of a JSON patch (only Trimast prints it).
 * - kubectl's own informational log lines, such as the one for a watch that timed out.
 * - Field descriptions: the reference has Kubernetes' own texts (see `explain` in README.md).
 */
const left: readonly (readonly [RegExp, string])[] = [
  [/^I\d{4} [\d:.]+ +\d+ \S+\.go:\d+\] .*\n/gm, ''],
  [/^\s*(Container ID:|Image ID:|PodReadyToStartContainers ).*\n/gm, ''],
  [/^.*\bmetrics\.k8s\.io\b.*\n/gm, ''],
  [/^.*\bsnapshot\.storage\.k8s\.io\b.*\n/gm, ''],
  [/^.*\b(backup|logs|registry)\.trimast\.io\b.*\n/gm, ''],
  [/StorageError: invalid object, Code: 4, Key: \S+, ResourceVersion: \d+, AdditionalErrorMsg: /g, ''],
  [/(patch: Invalid value: )".*": /g, '$1OBJECT: '],
  [/(the server rejected our request due to an error in our request): .*/g, '$1'],
];

/** Column widths depend on the widest value, so the number of spaces between columns is ignored. */
const collapse = (line: string) => line.replace(/(?<=\S)[ \t]{2,}/g, '  ').trimEnd();

/** Matches field descriptions, which are indented lines without a type. */
const description = /^ {4}(?! *enum: | *\S+\t<).*\n|^\s*\n/gm;

/**
 * Returns the text with placeholders for varying values, and without the parts that are not compared. `command` is the
 * command that printed it.
 */
export function normalise(printed: string, command = ''): string {
  const text = /^kubectl explain\b/.test(command) ? printed.replace(description, '') : printed;
  const replaced = [...left, ...rules].reduce((result, [pattern, word]) => result.replace(pattern, word), text);
  return replaced.split('\n').map(collapse).join('\n');
}

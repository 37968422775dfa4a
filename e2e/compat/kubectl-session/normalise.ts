/** What two clusters, or one at two times, cannot have in common becomes a word; everything else stays to be compared. */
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
 * What is not compared, and why:
 *
 * - what a hollow node says of a pod: theirs are played by another program, which knows no containers, and no kubelet would say either;
 * - the metrics API: ours has it built in, a kube-apiserver by itself has not;
 * - the kinds of snapshots of volumes: ours has them from the start, elsewhere they are installed;
 * - the kinds of volume backups, log collection and the image registry, and the roles for them: only ours has them;
 * - what a refusal says beyond its code, reason and field: where etcd would have kept the object, the whole object that a patch would have made
 *   (ours repeats the patch), and what of a JSON patch did not fit (only ours says it);
 * - informational log lines of kubectl itself, such as about a watch that its own timeout ended;
 * - sentences about fields: theirs are Kubernetes' own (see `explain` in README.md).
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

/** Columns are as wide as their widest value, so how many blanks there are between two says nothing. */
const collapse = (line: string) => line.replace(/(?<=\S)[ \t]{2,}/g, '  ').trimEnd();

/** Sentences about fields, which are indented and have no type. */
const description = /^ {4}(?! *enum: | *\S+\t<).*\n|^\s*\n/gm;

/** `command`: what printed it. */
export function normalise(printed: string, command = ''): string {
  const text = /^kubectl explain\b/.test(command) ? printed.replace(description, '') : printed;
  const replaced = [...left, ...rules].reduce((result, [pattern, word]) => result.replace(pattern, word), text);
  return replaced.split('\n').map(collapse).join('\n');
}

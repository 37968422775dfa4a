/** Renders the plan as text, and summarizes it for the JSON output. */
import type { Level } from './findings.ts';
import type { Plan } from './plan.ts';
import { storedRelease } from './system-objects.ts';

/** The most subjects printed for a finding that is not a blocker. The JSON output lists them all. */
const maxSubjects = 8;
const headings: Readonly<Record<Level, string>> = {
  blocker: 'Must be resolved first',
  left: 'Will stay behind',
  warning: 'Good to know',
};

export function summarize({ copies, volumes, rechecks = [], findings }: Plan) {
  const missing = copies.filter(({ present }) => !present);
  return {
    objects: missing.map(({ id }) => id),
    copiedEarlier: copies.length - missing.length,
    helmReleases: [...new Set(missing.flatMap(({ item }) => storedRelease(item) ?? []))],
    volumes: volumes.flatMap((group) => group.volumes.map(({ claim }) => ({ claim: claim.id, node: group.nodes[0] }))),
    volumesToCompare: rechecks.flatMap((group) => group.volumes.map(({ claim }) => claim.id)),
    findings,
  };
}

export function renderReport(plan: Plan): string {
  const { objects, copiedEarlier, helmReleases, volumes, volumesToCompare, findings } = summarize(plan);
  const lines = [
    `Objects to copy: ${objects.length}${copiedEarlier > 0 ? ` (${copiedEarlier} were copied earlier)` : ''}`,
  ];
  const byType = [...Map.groupBy(objects, (id) => id.split('/')[0]!)].sort(([a], [b]) => a.localeCompare(b));
  for (const [type, ids] of byType) lines.push(`${String(ids.length).padStart(7)}  ${type}`);
  if (helmReleases.length > 0) lines.push('', 'Helm releases:', ...helmReleases.map((name) => `  ${name}`));
  if (volumes.length > 0) lines.push('', 'Volumes to copy:');
  for (const { claim, node } of volumes)
    lines.push(`  ${claim.replace(/^\w+\//, '')}${node ? `, to ${node} if it has room` : ''}`);
  if (volumesToCompare.length > 0) lines.push('', 'Volumes to copy again if they have changed in the source:');
  for (const claim of volumesToCompare) lines.push(`  ${claim.replace(/^\w+\//, '')}`);
  for (const level of ['warning', 'left', 'blocker'] as const) {
    const ofLevel = findings.filter((finding) => finding.level === level);
    if (ofLevel.length > 0) lines.push('', `${headings[level]}:`);
    for (const { text, subjects } of ofLevel) {
      const shown = level === 'blocker' ? subjects : subjects.slice(0, maxSubjects);
      lines.push(`  - ${text}${subjects.length > 0 ? ':' : '.'}`, ...shown.map((subject) => `      ${subject}`));
      if (shown.length < subjects.length)
        lines.push(`      and ${subjects.length - shown.length} more (--dry-run -o json lists all)`);
    }
  }
  return `${lines.join('\n')}\n`;
}

/** The text of `trimast image check`. Pure. */
import type { RegistryReport, ReportedImage } from '../../api/image-registry/reports.ts';
import { renderTable } from '../render-table.ts';

export function renderReport(report: RegistryReport): string {
  const { unreadNodes, incompleteImages, adoptableImages, unrecordedLayers } = report;
  const sections = [
    section(
      'Nodes whose disks were not read',
      ['NODE', 'REASON'],
      unreadNodes.map(({ node, reason }) => [node, reason]),
      '',
    ),
    section(
      'Images without data',
      ['IMAGE', 'TAGS', 'MISSING LAYERS', 'EXPECTED ON'],
      incompleteImages.map((one) => [...imageCells(one), listed(one.missingLayers.flatMap(({ nodes }) => nodes))]),
      'Bring the node or its disk back, or push the image again.\n',
    ),
    section(
      'Images without a record',
      ['IMAGE', 'TAGS', 'MISSING LAYERS', 'PUSHED'],
      adoptableImages.map((one) => [...imageCells(one), one.pushedAt]),
      'Bring them back: trimast image adopt\n',
    ),
    section(
      'Layers without a record',
      ['LAYER', 'SIZE', 'NODES', 'OF AN IMAGE'],
      unrecordedLayers.map(({ digest, sizeBytes, nodes, hasImage }) => [
        digest,
        `${(sizeBytes / 1024 ** 2).toFixed(1)} MiB`,
        listed(nodes),
        hasImage ? 'yes' : 'no',
      ]),
      (unrecordedLayers.every(({ hasImage }) => hasImage)
        ? ''
        : 'Keep those without an image: trimast image adopt --layers NAMESPACE/NAME:TAG\n') +
        'They stay until you adopt them, or delete them with: trimast image prune --unrecorded\n',
    ),
  ];
  return sections.filter((text) => text !== '').join('\n') || "The registry's records and disks agree.\n";
}

function section(title: string, header: string[], rows: string[][], advice: string): string {
  return rows.length === 0 ? '' : `${title}:\n${renderTable([header, ...rows])}${advice}`;
}

function imageCells({ image, tags, missingLayers }: ReportedImage): string[] {
  return [image, listed(tags), String(missingLayers.length)];
}

function listed(names: readonly string[]): string {
  return [...new Set(names)].join(',') || '<none>';
}

/** Writes tables and plots. Sections that this run did not measure keep their published results. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeResults } from '../write-results.ts';
import type { Section } from './figures.ts';
import { peerVersions } from './install-peers.ts';
import { plotOf } from './plot.ts';
import { systemsOf, tableOf } from './report.ts';
import { sizingTable } from './sizing.ts';

type Sections = Readonly<Record<string, Section>>;

const results = join(import.meta.dirname, '../results');
const manual = join(import.meta.dirname, '../../docs/install/requirements.md');

export function writeReport(sections: Sections, directory: string): string {
  mkdirSync(directory, { recursive: true });
  const parts = Object.entries(sections).map(([name, section]) => {
    const hasPlot = systemsOf(section).length > 1;
    if (hasPlot) writeFileSync(join(directory, `${name}.svg`), plotOf(section));
    const plot = hasPlot ? `\n![${section.title}](${name}.svg)\n` : '';
    return `## ${section.title}\n\n${section.date}, ${section.machine}.\n\n${tableOf(section)}\n${plot}`;
  });
  const { kubernetes, etcd, kwok } = peerVersions;
  const head = `# Trimast beside k3s, etcd and Kubernetes

Written by \`trimast bench compare\`, with Kubernetes ${kubernetes}, etcd ${etcd} and kwok ${kwok}. A cell is a median with its range, or a single run. \`bench/README.md\` gives the method.
`;
  const file = join(directory, 'README.md');
  writeFileSync(file, [head, ...parts].join('\n'));
  return file;
}

/** Writes the results into the repository, including the manual's sizing table. */
export function publish(measured: Sections): string {
  const data = join(results, 'compare.json');
  const all = { ...(existsSync(data) ? (JSON.parse(readFileSync(data, 'utf8')) as Sections) : {}), ...measured };
  const rank = (name: string) => (name === 'k3s' ? -1 : Number(name.split('x')[1] ?? 0));
  const sections = Object.fromEntries(Object.entries(all).sort(([a], [b]) => rank(a) - rank(b)));
  writeResults('compare.json', sections);
  const table = /^\| Nodes \| Pods \|.*(\n\|.*)*/m;
  writeFileSync(manual, readFileSync(manual, 'utf8').replace(table, sizingTable(sections)));
  return writeReport(sections, join(results, 'compare'));
}

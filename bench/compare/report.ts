/** Formats the results as Markdown tables. It has no side effects. */
import { type Figure, formatNumber, median, ownName, type Section } from './figures.ts';

/** Two results within this ratio count as equal, because runs on a small shared machine vary at least as much. */
const levelRatio = 1.1;

export function systemsOf({ figures }: Section): string[] {
  return [...new Set(figures.flatMap(({ samples }) => Object.keys(samples)))];
}

export function tableOf(section: Section): string {
  const systems = systemsOf(section);
  const row = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const head = ['', ...systems, ...(systems.length > 1 ? ['Against the best peer'] : [])];
  const rows = section.figures.map((figure) => [
    `${figure.name}, ${figure.unit}`,
    ...systems.map((system) => cellOf(figure.samples[system])),
    ...(systems.length > 1 ? [verdictOf(figure)] : []),
  ]);
  return [head, head.map(() => '---'), ...rows].map(row).join('\n');
}

function cellOf(samples: readonly number[] | undefined): string {
  if (!samples) return '';
  const range = `${formatNumber(Math.min(...samples))} to ${formatNumber(Math.max(...samples))}`;
  return formatNumber(median(samples)) + (samples.length > 1 ? ` (${range})` : '');
}

export function verdictOf({ samples: { [ownName]: own, ...peers }, better }: Figure): string {
  const others = Object.values(peers).map(median);
  if (!own || others.length === 0) return '';
  const ratio = median(own) / (better === 'more' ? Math.max(...others) : Math.min(...others));
  const gain = better === 'more' ? ratio : 1 / ratio;
  return `${ratio.toFixed(2)} ×, ${gain > levelRatio ? 'better' : gain < 1 / levelRatio ? '**worse**' : 'level'}`;
}

/**
 * Renders a section of the report as an SVG image: one panel per measurement that compares several systems, with one
 * bar per system for the median and a line from the minimum to the maximum. It has no side effects.
 */
import { type Figure, formatNumber, median, type Section } from './figures.ts';
import { systemsOf } from './report.ts';

const colors = ['#1f6fb2', '#9a9a9a', '#d9822b'];
const columns = 2;
const panelWidth = 440;
const labelWidth = 140;
const barWidth = 220;
const rowHeight = 18;

const text = (x: number, y: number, content: string, attributes = '') =>
  `<text x="${x}" y="${y}"${attributes}>${content.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;

export function plotOf(section: Section): string {
  const systems = systemsOf(section);
  const figures = section.figures.filter(({ samples }) => Object.keys(samples).length > 1);
  const panelHeight = (systems.length + 2) * rowHeight;
  const [width, height] = [columns * panelWidth, Math.ceil(figures.length / columns) * panelHeight + rowHeight];
  const panels = figures.map((figure, index) => {
    const [x, y] = [(index % columns) * panelWidth + 10, Math.floor(index / columns) * panelHeight + 1.5 * rowHeight];
    return `<g transform="translate(${x} ${y})">${panelOf(figure, systems)}</g>`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" font-family="sans-serif" font-size="12">`,
    `<title>${section.title}</title><rect width="100%" height="100%" fill="white"/>`,
    ...panels,
    '</svg>\n',
  ].join('\n');
}

function panelOf({ name, unit, better, samples }: Figure, systems: readonly string[]): string {
  const most = Math.max(...Object.values(samples).flat());
  const lengthOf = (value: number) => Math.round((barWidth * value) / most);
  const bars = systems.flatMap((system, index) => {
    const values = samples[system];
    if (!values) return [];
    const y = (index + 1) * rowHeight;
    const [from, to] = [Math.min(...values), Math.max(...values)].map((value) => labelWidth + lengthOf(value));
    return [
      text(0, y, system),
      `<rect x="${labelWidth}" y="${y - 11}" width="${lengthOf(median(values))}" height="13" fill="${colors[index]}"/>`,
      `<path d="M${from} ${y - 4.5}H${to}" stroke="black"/>`,
      text(to! + 6, y, formatNumber(median(values))),
    ];
  });
  return text(0, 0, `${name}, ${unit} (${better} is better)`, ' font-weight="bold"') + bars.join('');
}

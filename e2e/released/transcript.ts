/**
 * The text form of a transcript, and the rule by which a replay is compared with it.
 *
 *     $ objects: trimast get configmap missing     the section, and what was run
 *     | [exit 1]                                   the output, which is compared
 *     # trimast: configmaps "missing" not found    a failed command's standard error, which is not compared
 */

export interface Step {
  readonly title: string;
  readonly lines: readonly string[];
  readonly comment?: string | undefined;
  /** Whether the step may print more lines than the release did. Only the scenario knows this, not the file. */
  readonly mayGrow?: boolean | undefined;
}

export interface Difference {
  readonly title: string;
  /** `-` and a released line that is missing, or `+` and a line that the release did not print. */
  readonly line: string;
}

export function formatTranscript(commit: string, steps: readonly Step[]): string {
  const head = `# Recorded from ${commit} by e2e/released/record.ts. Do not edit.\n`;
  const blocks = steps.map(({ title, lines, comment }) =>
    [`$ ${title}`, ...lines.map((line) => (line ? `| ${line}` : '|')), ...(comment ? [`# ${comment}`] : [])].join('\n'),
  );
  return `${head}\n${blocks.join('\n\n')}\n`;
}

export function parseTranscript(text: string): Step[] {
  const steps: { title: string; lines: string[] }[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith('$ ')) steps.push({ title: line.slice(2), lines: [] });
    else if (line.startsWith('|')) steps.at(-1)!.lines.push(line.slice(2));
  }
  return steps;
}

/** Every released line must appear unchanged and in order. Other lines may appear only in a step that may grow. */
export function compare(released: readonly Step[], replayed: readonly Step[]): Difference[] {
  const titles = new Set([...released, ...replayed].map(({ title }) => title));
  return [...titles].flatMap((title) => {
    const [old, now] = [released, replayed].map((steps) => steps.find((step) => step.title === title));
    if (!old) return [{ title, line: '+ (this step is not recorded: run e2e/released/record.ts)' }];
    if (!now) return [{ title, line: '- (this step was not replayed)' }];
    const changes = diff(old.lines, now.lines);
    // An object that was empty may gain fields.
    const isFilled = (line: string) =>
      line.endsWith(' = {}') && changes.some((other) => other.startsWith(`+${line.slice(1, -5)}.`));
    const counted = now.mayGrow ? changes.filter((line) => line.startsWith('-') && !isFilled(line)) : changes;
    return counted.map((line) => ({ title, line }));
  });
}

/** Returns the lines that are not part of a longest common subsequence. */
export function diff(old: readonly string[], now: readonly string[]): string[] {
  const common = Array.from({ length: old.length + 1 }, () => new Uint32Array(now.length + 1));
  for (let i = old.length - 1; i >= 0; i--)
    for (let j = now.length - 1; j >= 0; j--)
      common[i]![j] = old[i] === now[j] ? common[i + 1]![j + 1]! + 1 : Math.max(common[i + 1]![j]!, common[i]![j + 1]!);
  const changes: string[] = [];
  for (let i = 0, j = 0; i < old.length || j < now.length; ) {
    if (old[i] === now[j]) [i, j] = [i + 1, j + 1];
    else if (j === now.length || (i < old.length && common[i + 1]![j]! >= common[i]![j + 1]!))
      changes.push(`- ${old[i++]}`);
    else changes.push(`+ ${now[j++]}`);
  }
  return changes;
}

/**
 * Lists of commands: one shell command a line, run in the folder `inputs`.
 *
 *   # text     a remark
 *   $ command  output and exit code are compared
 *   % command  run until it succeeds, for at most a minute; says that controllers are done, so its output is not compared
 *   - command  run, and nothing is compared: cleaning up
 */
export interface Step {
  readonly kind: 'compared' | 'settled' | 'unchecked';
  readonly command: string;
  /** `FILE:LINE`. */
  readonly where: string;
}

const kinds = { $: 'compared', '%': 'settled', '-': 'unchecked' } as const;

/** Throws for a line that is none of these. */
export function parseSteps(file: string, text: string): Step[] {
  const steps: Step[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const where = `${file}:${index + 1}`;
    if (line.trim() === '' || line.startsWith('#')) continue;
    const mark = line[0] as keyof typeof kinds;
    if (!(mark in kinds) || line[1] !== ' ') throw new Error(`${where}: begins with none of "# ", "$ ", "% ", "- "`);
    steps.push({ kind: kinds[mark], command: line.slice(2).trim(), where });
  }
  return steps;
}

/** Asks only, so it can be asked again until controllers are done. */
export function isReadOnly(command: string): boolean {
  return /^kubectl( -n \S+)? (get|describe|events|rollout (history|status)|auth can-i|cluster-info|api-resources|diff|wait)\b/.test(
    command,
  );
}

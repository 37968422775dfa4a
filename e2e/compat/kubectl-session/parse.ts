/**
 * Parses command lists. Each line is a comment or one shell command, which runs in the `inputs` directory.
 *
 *   # text     a comment
 *   $ command  output and exit code are compared
 *   % command  retried for up to a minute to wait for controllers; must succeed, but output is not compared
 *   - command  cleanup; nothing is compared
 */
export interface Step {
  readonly kind: 'compared' | 'settled' | 'unchecked';
  readonly command: string;
  /** `FILE:LINE`. */
  readonly where: string;
}

const kinds = { $: 'compared', '%': 'settled', '-': 'unchecked' } as const;

/** Parses a command list. Throws for a non-empty line that does not start with `#`, `$ `, `% ` or `- `. */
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

/**
 * Whether the command starts with a known read-only kubectl command, so that it can be repeated until controllers have
 * caught up.
 */
export function isReadOnly(command: string): boolean {
  return /^kubectl( -n \S+)? (get|describe|events|rollout (history|status)|auth can-i|cluster-info|api-resources|diff|wait)\b/.test(
    command,
  );
}

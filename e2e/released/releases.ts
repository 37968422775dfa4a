/** The released commits, and the settings that give today's code the behavior of each. */

export interface ReleasedCommit {
  readonly commit: string;
  /** Whether a replay sets `TRIMAST_CLI_COMPAT` to the commit, and turns the cluster setting `typedListItems` on. */
  readonly needsCompatibility: boolean;
}

/** Oldest first. */
export const releases: readonly ReleasedCommit[] = [
  { commit: 'faf274d', needsCompatibility: true },
  { commit: '8b724f9', needsCompatibility: true },
  { commit: '21eb6bf', needsCompatibility: false },
];

/** Whether `commit` is the release `first` or a later one. */
export function isSince(commit: string, first: string): boolean {
  return position(commit) >= position(first);
}

function position(commit: string): number {
  const index = releases.findIndex((release) => release.commit === commit);
  if (index < 0) throw new Error(`${commit} is not a released commit: add it to e2e/released/releases.ts`);
  return index;
}

/** The masters' versions and commits in `trimast status`. */

interface Build {
  readonly version?: string;
  readonly commit?: string;
}

/** Returns the fields of a master's status that identify its build. A master of 0.2.0 reports neither. */
export function buildOf({ version, commit }: Build): Build {
  return { ...(version !== undefined && { version }), ...(commit !== undefined && { commit }) };
}

/**
 * Returns one line for the masters that responded, or nothing if none reports a version. It counts masters instead of
 * naming them, because scripts search the output for a master's name to find its row.
 */
export function versionLine(members: readonly (Build & { readonly role?: string })[]): string {
  const masters = members.filter(({ role }) => role !== undefined);
  if (masters.every(({ version }) => version === undefined)) return '';
  const builds = [...Map.groupBy(masters, describeBuild)];
  const parts = builds.map(([build, { length }]) =>
    builds.length === 1 ? build : `${build} on ${length} of ${masters.length}`,
  );
  return `version: ${parts.join(', ')}\n`;
}

function describeBuild({ version, commit }: Build): string {
  if (version === undefined) return 'not reported';
  return commit === undefined ? version : `${version} (commit ${commit.replace(/(?<=^\w{12})\w+/, '')})`;
}

/**
 * Checks that today's exports accept what the released ones accepted, and return what they returned, by the compiler's
 * rules of assignability. `released-signatures/probes.ts` has the method, and `released-signatures/accepted.json` the
 * differences that are accepted.
 *
 * Usage: node tools/check-released-signatures.ts COMMIT...
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { readRelease } from './check-released-exports.ts';
import { compareSignatures, type Incompatibility } from './released-signatures/compare.ts';
import type { InstalledTypes } from './released-signatures/probes.ts';

/** An exception holds only for the releases that it names, so the later ones still guard the export. */
export interface Exception {
  readonly releases: readonly string[];
  readonly exports: readonly string[];
  readonly reason: string;
}

interface TypeGroup {
  /** Absent means all releases. */
  readonly releases?: readonly string[];
  readonly types: readonly string[];
  readonly reason: string;
}

interface Accepted extends Readonly<Record<keyof InstalledTypes, readonly TypeGroup[]>> {
  readonly exceptions: readonly Exception[];
}

export function installedTypesOf({ provided, open }: Accepted, release: string): InstalledTypes {
  const typesOf = (groups: readonly TypeGroup[]) =>
    groups.filter(({ releases }) => releases?.includes(release) ?? true).flatMap(({ types }) => types);
  return { provided: typesOf(provided), open: typesOf(open) };
}

const acceptedFile = 'tools/released-signatures/accepted.json';
const maxReasons = 4;
const maxReasonLength = 300;

/** Returns a message for each incompatibility without an exception, and for each exception that is not needed. */
export function problemsOf(
  releases: readonly string[],
  found: readonly Incompatibility[],
  exceptions: readonly Exception[],
): string[] {
  const isExcepted = ({ release, subject }: Incompatibility) =>
    exceptions.some((exception) => exception.releases.includes(release) && exception.exports.includes(subject));
  const broken = found
    .filter((incompatibility) => !isExcepted(incompatibility))
    .map(({ release, subject, reasons }) =>
      [
        `${subject} is incompatible with release ${release}: make the addition optional, or add an overload`,
        ...reasons.slice(-maxReasons).map((reason) => `    ${reason.slice(0, maxReasonLength)}`),
      ].join('\n'),
    );
  const unused = exceptions
    .filter((exception) => exception.releases.every((release) => releases.includes(release)))
    .flatMap((exception) =>
      exception.exports.filter(
        (name) => !found.some(({ release, subject }) => subject === name && exception.releases.includes(release)),
      ),
    )
    .map((name) => `${name} needs no exception: remove it from ${acceptedFile}`);
  return [...broken, ...unused];
}

if (import.meta.main) {
  const root = resolve(import.meta.dirname, '..');
  const commits = process.argv.slice(2);
  if (commits.length === 0) throw new Error('name the released commits to compare with');
  // The compiler is a Go program. With fewer garbage collections, it needs much less CPU time and about 1.5 GiB.
  process.env.GOGC ??= '400';
  const accepted: Accepted = JSON.parse(readFileSync(join(root, acceptedFile), 'utf8'));
  const releases = new Map(commits.map((commit) => [commit, readRelease(commit)]));
  const found = compareSignatures(releases, root, (release) => installedTypesOf(accepted, release));
  const problems = problemsOf(commits, found, accepted.exceptions);
  for (const problem of problems) console.error(problem);
  process.exitCode = problems.length === 0 ? 0 : 1;
}

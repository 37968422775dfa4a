/** Replays a release's transcript against this checkout. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { withoutCorrections } from './corrections.ts';
import { isSince, type ReleasedCommit, releases } from './releases.ts';
import { runScenario, type Scenario, transcriptFile } from './scenario.ts';
import { compare, parseTranscript, type Step } from './transcript.ts';

/** Returns the differences that break the release's promise, one on each line below the title of its step. */
export async function replay(release: ReleasedCommit, scenario: Scenario, dir: string): Promise<string> {
  const { commit, needsCompatibility } = release;
  const sections = sectionsToReplay(commit, scenario);
  const released = readSteps(commit, scenario).filter((step) => sections.has(sectionOf(step)));
  const stages = scenario.stages.map((stage) =>
    Object.fromEntries(Object.entries(stage).filter(([name]) => sections.has(name))),
  );
  const env = needsCompatibility ? { TRIMAST_CLI_COMPAT: commit } : {};
  const isReleased = (step: Step) => {
    const recorded = released.filter(({ title }) => title === step.title);
    return withoutCorrections(commit, compare(recorded, [step])).length === 0;
  };
  const replayed = await runScenario(
    { ...scenario, stages },
    { commit, root: resolve(import.meta.dirname, '../..'), dir, env, isReleased },
  );
  const differences = Map.groupBy(withoutCorrections(commit, compare(released, replayed)), ({ title }) => title);
  return [...differences]
    .flatMap(([title, changes]) => {
      const comment = replayed.find((step) => step.title === title)?.comment;
      return [`$ ${title}`, ...changes.map(({ line }) => line), ...(comment ? [`# ${comment}`] : [])];
    })
    .join('\n');
}

/**
 * Each command costs a process. The gate therefore leaves out a section if newer releases recorded the same output for
 * all of its steps, because their replay covers it. `--full` replays every section.
 */
function sectionsToReplay(commit: string, scenario: Scenario): Set<string> {
  const own = readSteps(commit, scenario);
  const newer = releases.filter((release) => !isSince(commit, release.commit));
  if (process.env.TRIMAST_FULL === '1' || newer.length === 0)
    return new Set([...own.map(sectionOf), ...scenario.stages.flatMap(Object.keys)]);
  const covered = new Set(newer.flatMap((one) => readSteps(one.commit, scenario)).map((step) => JSON.stringify(step)));
  return new Set(own.filter((step) => !covered.has(JSON.stringify(step))).map(sectionOf));
}

function readSteps(commit: string, scenario: Scenario): Step[] {
  return parseTranscript(readFileSync(transcriptFile(commit, scenario), 'utf8'));
}

function sectionOf({ title }: Step): string {
  return title.slice(0, title.indexOf(':'));
}

/** A scenario uses one interface of Trimast, and has one transcript for each release. */
import { join } from 'node:path';
import { Session, type Target } from './session.ts';
import type { Step } from './transcript.ts';

export interface Scenario {
  readonly name: string;
  /** The first release that had the interface. */
  readonly since: string;
  /** The stages run in order. */
  readonly stages: readonly Stage[];
}

/** Sections by name. They run concurrently, so each must print only what the others do not change. */
type Stage = Readonly<Record<string, (session: Session) => Promise<void>>>;

/** The cluster on which all scenarios run. */
export const clusterShape: readonly string[] = ['--masters', '1', '--workers', '1'];

export function transcriptFile(commit: string, { name }: Scenario): string {
  return join(import.meta.dirname, 'testdata', commit, `${name}.txt`);
}

export async function runScenario({ stages }: Scenario, target: Target): Promise<Step[]> {
  const steps: Step[] = [];
  for (const stage of stages) steps.push(...(await runStage(stage, target)));
  return steps;
}

async function runStage(sections: Stage, target: Target): Promise<Step[]> {
  const runs = Object.entries(sections).map(async ([name, run]) => {
    const session = new Session(target, name);
    try {
      await run(session);
      return session.steps;
    } catch (cause) {
      const last = JSON.stringify(session.steps.at(-1), undefined, 2);
      throw new Error(`the section "${name}" failed after the step ${last}`, { cause });
    } finally {
      session.close();
    }
  });
  // No command may still be running when the caller removes the cluster.
  await Promise.allSettled(runs);
  return (await Promise.all(runs)).flat();
}

/**
 * Records a release's transcripts and stored data from its own code. Run it as root:
 *
 *     node e2e/released/record.ts COMMIT [flags|cli|rest|client|data]...
 *
 * Without names, it records everything except data that already has a fixture.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Release } from '../support/released.ts';
import { isSince } from './releases.ts';
import { clusterShape, runScenario, type Scenario, transcriptFile } from './scenario.ts';
import { quickScenarios } from './scenarios/index.ts';
import type { Target } from './session.ts';
import { dataFile, recordData } from './stored-data.ts';
import { formatTranscript } from './transcript.ts';

const [commit = '', ...names] = process.argv.slice(2);
const known = [...quickScenarios.map(({ name }) => name), 'data'];
if (commit === '' || names.some((name) => !known.includes(name)))
  throw new Error(`usage: node e2e/released/record.ts COMMIT [${known.join('|')}]...`);
const isWanted = ({ name, since }: Scenario) => isSince(commit, since) && (names.length === 0 || names.includes(name));
const quick = quickScenarios.filter(isWanted);
const wantsData = names.length === 0 ? !existsSync(dataFile(commit, 'json')) : names.includes('data');

async function record(scenario: Scenario, target: Target): Promise<void> {
  const steps = await runScenario(scenario, target);
  writeFileSync(transcriptFile(commit, scenario), formatTranscript(commit, steps));
  console.log(`${commit} ${scenario.name}: ${steps.length} steps`);
}

async function withCluster(use: (target: Target) => Promise<void>) {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-e2e-'));
  try {
    await release.run(dir, 'up', ...clusterShape);
    await use({ commit, root: release.folder, dir });
  } finally {
    if (existsSync(join(dir, 'cluster.json'))) await release.run(dir, 'down', '--purge');
    rmSync(dir, { recursive: true, force: true });
  }
}

const release = new Release(commit);
try {
  mkdirSync(dirname(dataFile(commit, 'json')), { recursive: true });
  if (quick.length > 0)
    await withCluster(async (target) => {
      for (const scenario of quick) await record(scenario, target);
    });
  if (wantsData) await withCluster(recordData);
} finally {
  release.remove();
}

/**
 * Compares the output of more than 500 kubectl commands with that from a real kube-apiserver: either the one in
 * TRIMAST_REFERENCE_KUBECONFIG, or a recording (see kubectl-session/client-differences.ts).
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, findKubectls } from '../support/cluster.ts';
import { clientDifferences, recordedVersion } from './kubectl-session/client-differences.ts';
import { compareList } from './kubectl-session/compare.ts';

const folder = join(import.meta.dirname, 'kubectl-session');
/**
 * The command lists to skip unless TRIMAST_FULL=1. They write to Deployments while controllers do, so a write can get a
 * conflict that is not in the recording.
 */
const fullOnly = process.env.TRIMAST_FULL === '1' ? [] : ['change', 'rollout'];
const lists = readdirSync(join(folder, 'commands'))
  .map((name) => name.replace(/\.txt$/, ''))
  .filter((list) => !fullOnly.includes(list));
const reference = process.env.TRIMAST_REFERENCE_KUBECONFIG;
const kubectls = [...(await findKubectls())].map(([minor, binary]) => ({ version: `1.${minor}`, binary }));
const comparable = kubectls.filter(({ version }) => reference || version in clientDifferences);
const chosen = comparable.find(({ version }) => version === recordedVersion) ?? comparable.at(-1);
const why = chosen ? '' : ' (skipped: no kubectl of a recorded version on PATH or in TRIMAST_KUBECTL)';
const cluster = new Cluster();

beforeAll(async () => {
  if (chosen) await cluster.up('--masters', '1', '--workers', '0', '--hollow', '3');
});
afterAll(async () => {
  if (chosen) await cluster.destroy();
});

test.skipIf(!chosen).each(lists)(
  `kubectl ${chosen?.version ?? ''} prints the same output as with kube-apiserver: %s${why}`,
  async (list) => {
    const { binary, version } = chosen!;
    const { differences } = await compareList({
      list,
      kubectl: binary,
      version: recordedVersion,
      except: reference ? undefined : clientDifferences[version],
      ours: cluster.kubeconfig,
      theirs: reference,
    });
    const told = differences.map(({ step, ours, theirs }) => ({
      command: `${step.where} ${step.command}`,
      ours,
      theirs,
    }));
    expect(told).toEqual([]);
  },
);

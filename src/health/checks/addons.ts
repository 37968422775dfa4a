/** Finds add-ons and Helm charts that their controllers have marked as failed. */
import { type HelmChart, helmResources } from '../../addons/helm/types.ts';
import { type Addon, addonResource } from '../../addons/types.ts';
import type { Check, Selection } from '../check.ts';
import { type Problem, problemOf } from '../problem.ts';

const failedAddons: Selection<Problem> = { resource: addonResource, select: (addon) => addonProblem(addon as Addon) };
const failedCharts: Selection<Problem> = {
  resource: helmResources.charts,
  select: (chart) => chartProblem(chart as HelmChart),
};

export const addonCheck: Check = {
  name: 'add-ons',
  readers: [{ type: 'list', resource: addonResource }],
  run: async (sources) => [...(await sources.objects(failedAddons))],
};

export const chartCheck: Check = {
  name: 'Helm charts',
  readers: [{ type: 'list', resource: helmResources.charts, isNamespaced: true }],
  run: async (sources) => [...(await sources.objects(failedCharts))],
};

export function addonProblem({ metadata, status }: Addon): Problem | undefined {
  if (status?.phase !== 'Failed') return undefined;
  const name = metadata!.name!;
  const remedy = `Correct the cause that "trimast addon show ${name}" reports, or disable the add-on`;
  return problemOf('addon-failed', { kind: 'Addon', name }, `add-on ${name} has failed`, remedy, status.message);
}

export function chartProblem({ metadata, status }: HelmChart): Problem | undefined {
  const failed = status?.conditions?.find((one) => one.type === 'Failed' && one.status === 'True');
  if (!failed) return undefined;
  const { namespace, name = '' } = metadata!;
  const remedy = `Correct the cause that "kubectl describe helmchart ${name} -n ${namespace}" reports`;
  const message = `Helm chart ${namespace}/${name} has failed`;
  return problemOf('chart-failed', { kind: 'HelmChart', namespace, name }, message, remedy, failed.message);
}

/** The feature level that introduced each cluster setting. Pure. */
import { levels } from './levels.ts';

/** This list is closed, so that a trial upgrade holds back every setting that is added later. */
const firstSettings: ReadonlySet<string> = new Set([
  'apiNames',
  ...['virtualAddress', 'additionalPodCidrs', 'nodeLoadBalancers', 'loadBalancerPools', 'bgp', 'encryption'].map(
    (name) => `network.${name}`,
  ),
  ...['schedule', 'to', 'keep', 'keepManual', 'minFreeBytes', 'compression'].map((name) => `backup.${name}`),
  ...['endpoint', 'region', 'credentials', 'ca'].map((name) => `backup.s3.${name}`),
]);

export function levelOfSetting(key: string): number {
  return firstSettings.has(key) ? levels.clusterSettings : levels.version03;
}

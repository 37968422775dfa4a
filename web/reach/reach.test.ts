import { expect, test } from 'vitest';
import { describeEndpoints, type Pod } from './endpoints.ts';

const pod = (name: string, status: Pod['status'] = {}, nodeName = 'n1'): Pod => ({
  metadata: { name },
  spec: { ...(nodeName && { nodeName }) },
  status,
});
const endpoint = (name: string, ready: boolean) => ({
  addresses: [`ip of ${name}`],
  conditions: { ready },
  targetRef: { kind: 'Pod', name },
});

test('endpoints that are not ready come first, each with its reason', () => {
  const containerStatuses = [{ name: 'main', ready: false, state: { running: {} } }];
  const crashed = [{ name: 'main', ready: false, state: { waiting: { reason: 'CrashLoopBackOff' } } }];
  const unscheduled = [{ type: 'PodScheduled', status: 'False', message: '0/3 nodes are available' }];
  const slices = [
    { endpoints: [endpoint('good', true), endpoint('slow', false), endpoint('gone', false)] },
    {
      endpoints: [
        { addresses: ['192.0.2.1'] },
        { ...endpoint('ending', false), conditions: { ready: false, terminating: true } },
      ],
    },
  ];
  const pods = [
    pod('good'),
    pod('slow', { containerStatuses }),
    pod('ending'),
    pod('crashing', { containerStatuses: crashed }),
    pod('waiting', { conditions: unscheduled }, ''),
    pod('done', { phase: 'Succeeded' }),
  ];
  expect(describeEndpoints(slices, pods).map(({ pod, address, why }) => `${pod || address}: ${why}`)).toEqual([
    'slow: container main is running, but its readiness or startup probe is not passing',
    'gone: no matching pod was found',
    'ending: terminating',
    'crashing: container main: CrashLoopBackOff',
    'waiting: 0/3 nodes are available',
    'good: ',
    '192.0.2.1: ',
  ]);
});

import type { Mutant } from './mutant.ts';

export const agentMutants: readonly Mutant[] = [
  {
    name: 'cached-pod-starts-at-boot',
    file: 'node-agent/pod/worker.ts',
    within: 'return isStart && ',
    from: 'isStart',
    to: 'false',
  },
];

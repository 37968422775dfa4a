import { agentMutants } from './agent.ts';
import { controllerMutants } from './controllers.ts';
import { dispatcherMutants, schedulerMutants } from './dispatcher-and-scheduler.ts';
import type { Mutant } from './mutant.ts';
import { releasedBugs } from './released-bugs.ts';

export const mutants: readonly Mutant[] = [
  ...releasedBugs,
  ...controllerMutants,
  ...schedulerMutants,
  ...dispatcherMutants,
  ...agentMutants,
];

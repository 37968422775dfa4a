/** Reports a trial upgrade, so that nobody forgets to finalize it. */
import type { ConfigMap } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { decodeTrial, finalizeAdvice, trialObject } from '../../api/upgrade-trial.ts';
import type { Check, Selection } from '../check.ts';
import { type Problem, problemOf, wholeCluster } from '../problem.ts';

const trials: Selection<Problem> = {
  resource: resources.configMaps,
  only: trialObject,
  select(object) {
    const { fromVersion, startedAt, isFinalizing } = decodeTrial(object as ConfigMap);
    const [message, remedy] = isFinalizing
      ? ['the finalization of an upgrade has not finished', 'Start every master with the new version']
      : [
          `an upgrade from ${fromVersion} has been on trial since ${startedAt}, so new formats and features are held back`,
          `Once you no longer need a rollback, ${finalizeAdvice}`,
        ];
    return problemOf('upgrade-on-trial', wholeCluster, message, remedy);
  },
};

export const trialCheck: Check = {
  name: 'the trial upgrade',
  readers: [{ type: 'list', resource: resources.configMaps }],
  run: async (sources) => [...(await sources.objects(trials))],
};

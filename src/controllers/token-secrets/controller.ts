/** Fills Secrets of type `kubernetes.io/service-account-token`, and removes those whose account is gone. */

import type { Secret, ServiceAccount } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { type CurrentCa, followCa } from '../shared/current-ca.ts';
import { accountAnnotation, filled, planTokenSecret, tokenSecretType } from './plan.ts';

const workers = 2;

/** Issues a token for the account that is bound to the Secret. */
export type IssueSecretToken = (secret: Secret, account: ServiceAccount) => Promise<string>;

export interface TokenSecretsOptions extends CurrentCa {
  readonly issueToken: IssueSecretToken | undefined;
}

export function tokenSecretsController(context: ControllerContext, options: TokenSecretsOptions): Runnable {
  const { client } = context;
  const { issueToken } = options;
  if (!issueToken) return { run: async () => undefined };
  const loop = new ControlLoop<Secret>(context, { resource: resources.secrets, kind: 'Secret' });
  const concerns = ({ type }: Secret) => type === tokenSecretType;
  const tokens = () => loop.objects.list().filter(concerns);
  loop.watches<ServiceAccount>(resources.serviceAccounts, ({ object: { metadata }, old }) =>
    // Only the creation or deletion of an account matters. Skip the initial list too: every Secret is checked at
    // startup anyway.
    old || !loop.objects.hasSynced ? [] : tokens().filter((secret) => isOf(secret, metadata)),
  );
  const whenSynced = () => followCa(options, context, () => loop.wake(tokens()));

  return loop.runs(
    workers,
    async (secret) => {
      const { namespace, name, uid, resourceVersion, annotations } = secret.metadata!;
      // Read the account from the API server, because a stale cache must not cause a deletion.
      const owner = { namespace, name: annotations?.[accountAnnotation] ?? '' };
      const account = await gone(client.get<ServiceAccount>(resources.serviceAccounts, owner));
      const step = planTokenSecret(secret, account, options.caPem);
      if (step.kind === 'delete') {
        const preconditions = { uid, resourceVersion };
        await gone(client.delete(resources.secrets, { namespace, name: name! }, { preconditions }));
      } else if (step.kind !== 'none') {
        const token = step.needsToken ? await issueToken(secret, account!) : undefined;
        await gone(client.update(resources.secrets, filled(secret, account!, options.caPem, token)));
      }
      return undefined;
    },
    { concerns, whenSynced },
  );
}

function isOf({ metadata }: Secret, account: ServiceAccount['metadata']): boolean {
  return metadata?.namespace === account?.namespace && metadata?.annotations?.[accountAnnotation] === account?.name;
}

/** @deprecated Use {@link tokenSecretsController}. */
export class TokenSecretsController extends ReleasedController {
  constructor(context: ReleasedContext, options: TokenSecretsOptions) {
    super(context, (its) => tokenSecretsController(its, options));
  }
}

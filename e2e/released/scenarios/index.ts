import type { Scenario } from '../scenario.ts';
import { cli } from './cli.ts';
import { rest } from './rest.ts';

const flags: Scenario = {
  name: 'flags',
  since: 'faf274d',
  stages: [{ flags: (session) => session.program('list-flags.ts') }],
};

const client: Scenario = {
  name: 'client',
  since: '8b724f9',
  stages: [
    {
      async client(session) {
        await session.createNamespace();
        await session.program('use-client.ts');
      },
    },
  ],
};

/** The scenarios that share one running cluster. */
export const quickScenarios: readonly Scenario[] = [flags, cli, rest, client];

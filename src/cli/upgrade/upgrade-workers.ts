import { ApiError } from '../../api/status.ts';
import type { HttpsTransport } from '../../client/https-transport.ts';
import type { RestartAnswer } from '../../node-agent/streaming/handle-restart.ts';
import { CliError, describeError } from '../cli-error.ts';
import type { Progress } from '../progress.ts';
import { told } from './told.ts';
import type { UpgradeRequest } from './upgrade-machines.ts';
import { waitUntilWell } from './wait-until-well.ts';

type Api = Pick<HttpsTransport, 'send'>;

const answerTimeoutMs = 10_000;

/**
 * Restarts only the agents; pods keep running. Nodes that are not Ready are skipped.
 * @throws CliError if a restart request fails, or a node does not become Ready again
 */
export async function upgradeWorkers(
  api: Api,
  { all, timeoutMs, onSkip }: UpgradeRequest,
  progress: Progress,
): Promise<void> {
  for (const { name, ready } of await nodes(api)) {
    if (!ready) {
      progress.done(`agent ${name} is not Ready: left alone`);
      onSkip?.(name);
      continue;
    }
    const answer = await restart(api, name, !all);
    if (answer.restarts) {
      const waiting = {
        reason: () => reasonToWait(api, name, answer),
        timeoutMs,
        when: `after ${name} was told to restart`,
        advice:
          'For details, read that agent\'s log: "journalctl -u trimast-agent" on its machine, or /var/log/trimast/agent.log without systemd',
      };
      await waitUntilWell(waiting, progress);
    }
    progress.done(told(`agent ${name}`, answer));
  }
}

/** Whether another version is installed on the host of a Ready agent. Restarts nothing. */
export async function hasOutdatedAgent(api: Api): Promise<boolean> {
  for (const { name } of (await nodes(api)).filter(({ ready }) => ready)) {
    const { version, installedVersion } = await ask(api, 'GET', name);
    if (version !== installedVersion) return true;
  }
  return false;
}

interface NodeList {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
    readonly status?: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
  }[];
}

async function nodes(api: Api): Promise<{ name: string; ready: boolean }[]> {
  const body = await api.send({ method: 'GET', path: '/api/v1/nodes', timeoutMs: answerTimeoutMs });
  return (JSON.parse(body.toString('utf8')) as NodeList).items.map(({ metadata: { name }, status }) => ({
    name,
    ready: status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') ?? false,
  }));
}

async function ask(api: Api, method: 'GET' | 'POST', name: string, query = ''): Promise<RestartAnswer> {
  const path = `/api/v1/nodes/${encodeURIComponent(name)}/proxy/restart${query}`;
  return JSON.parse((await api.send({ method, path, timeoutMs: answerTimeoutMs })).toString('utf8')) as RestartAnswer;
}

async function restart(api: Api, name: string, onlyIfOutdated: boolean): Promise<RestartAnswer> {
  try {
    return await ask(api, 'POST', name, `?onlyIfOutdated=${onlyIfOutdated}`);
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'Conflict') {
      throw new CliError(
        `${name} was not restarted: ${error.message}. Fix that, then run "trimast upgrade" again. No further member was restarted`,
      );
    }
    throw new CliError(
      `the restart request to ${name} failed: ${describeError(error)}. Restart the agent on that machine (with systemd: "systemctl restart trimast-agent"); ` +
        'its pods keep running. Then run "trimast upgrade" again. No further member was restarted',
    );
  }
}

async function reasonToWait(api: Api, name: string, before: RestartAnswer): Promise<string | undefined> {
  try {
    if ((await ask(api, 'GET', name)).beganMs === before.beganMs) return `${name} has not restarted yet`;
    return (await nodes(api)).some((node) => node.name === name && node.ready) ? undefined : `${name} is not Ready`;
  } catch (error) {
    return `${name} does not answer (${describeError(error)})`;
  }
}

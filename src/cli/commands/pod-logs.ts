/** `trimast logs POD` and `logs TYPE/NAME`: the log of one container, through the API server. */
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { objectPath } from '../../client/paths.ts';
import { type ApiSession, withSession } from '../api/api-session.ts';
import { parseTarget } from '../api/target.ts';
import { CliError } from '../cli-error.ts';
import { choosePod, defaultContainer, podSelectorOf } from '../logs/choose-pod.ts';
import { lineFilter, logQuery } from '../logs/log-options.ts';
import { removedLog, removedPods } from '../logs/removed-logs.ts';
import type { LogsOptions } from './logs.ts';

export async function podLogs(name: string, options: LogsOptions): Promise<void> {
  const target = name.includes('/') ? parseTarget(name, undefined) : parseTarget('pod', name);
  const query = logQuery(options);
  const matches = lineFilter(options);
  if (options.container) query.set('container', options.container);
  await withSession(options, async (session) => {
    const isPod = /^(po|pods?)$/i.test(target.resource);
    const pod = isPod ? target.name! : await podOf(session, target.resource, target.name!);
    const log = await openLog(session, pod, query).catch((error) => {
      if (isReason(error, 'NotFound')) return ofRemoved(session, pod, query, error);
      throw error;
    });
    if (options.grep === undefined) return pipeline(log, process.stdout, { end: false });
    for await (const line of createInterface({ input: log, crlfDelay: Number.POSITIVE_INFINITY }))
      if (matches(line)) process.stdout.write(`${line}\n`);
  });
}

/** Picks one pod of a workload or Service. */
async function podOf(session: ApiSession, type: string, name: string): Promise<string> {
  const { client, namespace } = session;
  const resource = await session.resource(type);
  const labelSelector = podSelectorOf(await client.get(resource, { namespace: session.namespaceFor(resource), name }));
  if (labelSelector === '') throw new CliError(`cannot show a log for ${type}/${name}, because it has no pod selector`);
  const { items } = await client.list<Pod>(resources.pods, { namespace, labelSelector });
  const pod = choosePod(items)?.metadata?.name;
  if (pod === undefined) throw new CliError(`${type}/${name} has no pods`);
  if (items.length > 1) process.stderr.write(`Found ${items.length} pods, using pod/${pod}\n`);
  return pod;
}

async function openLog({ client, namespace }: ApiSession, name: string, query: URLSearchParams): Promise<Readable> {
  const key = { namespace, name };
  const own = new URLSearchParams(query);
  if (!own.has('container')) {
    // Ignores Forbidden, because a user may be allowed to read logs but not the pod.
    const pod = await client.get<Pod>(resources.pods, key).catch((error: unknown) => {
      if (!isReason(error, 'Forbidden')) throw error;
    });
    const container = pod && defaultContainer(pod);
    if (container) own.set('container', container.name);
    if (container?.notice) process.stderr.write(`${container.notice}\n`);
  }
  return client.transport.stream({ method: 'GET', path: `${objectPath(resources.pods, key, 'log')}?${own}` });
}

/** Opens the log of the newest deleted pod with this name. @throws `notFound` when no node has its log any more */
async function ofRemoved(session: ApiSession, name: string, query: URLSearchParams, notFound: Error) {
  const [pod] = await removedPods(session, { namespace: session.namespace, name });
  const container = query.get('container') ?? pod?.containers[0];
  if (!pod || container === undefined) throw notFound;
  process.stderr.write(`pod "${name}" was deleted; showing the log that node ${pod.node} still has\n`);
  return removedLog(session, pod, container, query);
}

/**
 * `trimast logs --selector app=web --since 1h --grep timeout`: prints the logs of many pods at once, merged by time
 * unless they are followed.
 */
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { resourcePath } from '../../client/paths.ts';
import { type ApiSession, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { lineFilter, logQuery } from '../logs/log-options.ts';
import { mergeLines, parseTimedLine, type TimedLine } from '../logs/merge-lines.ts';
import { type RemovedPod, removedLog, removedPods } from '../logs/removed-logs.ts';
import type { LogsOptions } from './logs.ts';

/** The maximum number of logs that are read at once. Each needs an open request. */
const maxLogs = 200;

export async function searchLogs(options: LogsOptions): Promise<void> {
  const { follow, timestamps } = options;
  const matches = lineFilter(options);
  const query = logQuery({ ...options, timestamps: true });
  const print = ({ from, time, text }: TimedLine): void => {
    if (matches(text)) process.stdout.write(`${from} ${timestamps ? `${time} ` : ''}${text}\n`);
  };
  await withSession(options, async (session) => {
    const [there, removed] = await Promise.all([
      containersOf(session, options),
      follow ? [] : removedContainersOf(session, options),
    ]);
    const found = [...there, ...removed];
    if (found.length === 0) throw new CliError('found no matching containers that have started');
    if (found.length > maxLogs)
      throw new CliError(
        `${found.length} containers match, but at most ${maxLogs} can be read at once: narrow the selector`,
      );
    const logs = found.map((one) => linesOf(session, one, query));
    // Followed logs are not merged by time, because a quiet log would block all others.
    if (follow) await Promise.all(logs.map(async (log) => void (await each(log, print))));
    else await each(mergeLines(logs), print);
  });
}

interface ContainerName {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  /** Set if the pod has been deleted. */
  readonly removed?: RemovedPod;
}

async function containersOf(session: ApiSession, options: LogsOptions): Promise<ContainerName[]> {
  const { selector, container, allNamespaces } = options;
  const namespace = allNamespaces ? undefined : session.namespace;
  const { items } = await session.client.list<Pod>(resources.pods, { namespace, labelSelector: selector });
  return items.flatMap(({ metadata, status }) =>
    [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
      .filter(({ name, containerID }) => containerID && (container === undefined || name === container))
      .map(({ name }) => ({ namespace: metadata!.namespace!, pod: metadata!.name!, container: name })),
  );
}

async function removedContainersOf(session: ApiSession, options: LogsOptions): Promise<ContainerName[]> {
  const { selector, container, allNamespaces } = options;
  const namespace = allNamespaces ? undefined : session.namespace;
  const pods = await removedPods(session, { namespace, selector });
  return pods.flatMap((removed) =>
    removed.containers
      .filter((name) => container === undefined || name === container)
      .map((name) => ({ namespace: removed.namespace, pod: removed.name, container: name, removed })),
  );
}

async function* linesOf(session: ApiSession, from: ContainerName, query: URLSearchParams): AsyncGenerator<TimedLine> {
  const { namespace, pod, container } = from;
  const path = resourcePath(resources.pods, namespace, pod, 'log');
  const own = new URLSearchParams([...query, ['container', container]]);
  const response = from.removed
    ? await removedLog(session, from.removed, container, query)
    : await session.client.transport.stream({ method: 'GET', path: `${path}?${own}` });
  const lines = createInterface({ input: response as Readable, crlfDelay: Number.POSITIVE_INFINITY });
  for await (const line of lines) yield parseTimedLine(line, `${pod}/${container}`);
}

async function each(lines: AsyncIterable<TimedLine>, print: (line: TimedLine) => void): Promise<void> {
  for await (const line of lines) print(line);
}

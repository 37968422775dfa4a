/**
 * Creates the support bundle from a fixed list of sources, and redacts each of them. Key files, kubeconfigs, Secrets,
 * ConfigMaps and pod logs are not among the sources. Pods and events are reduced to summaries without annotations,
 * container specs or messages.
 */
import { existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import type { Event, Pod } from '../../api/generated/types/core-v1.ts';
import { redactLog, redactValue } from '../../doctor/redact.ts';
import type { Finding } from '../../doctor/types.ts';
import { programVersion } from '../../lib/process/program.ts';
import { runTool } from '../../lib/process/run-tool.ts';
import { writeTar } from '../../node-agent/images/tar-writer.ts';
import { getJson, getText, type Survey } from './survey.ts';

const maxLogBytes = 4 * 2 ** 20;
const maxJournalLines = 10_000;
const maxObjects = 5_000;
const hostCommands = {
  kernel: ['uname', '-a'],
  memory: ['cat', '/proc/meminfo', '/proc/loadavg'],
  disks: ['df', '--local', '--print-type'],
  addresses: ['ip', '-details', '-statistics', 'address'],
  routes: ['ip', 'route', 'show', 'table', 'all'],
  nftables: ['nft', '--terse', 'list', 'ruleset'],
  iptables: ['iptables-save'],
} as const;

/** A master or agent whose files are on this machine. */
export interface LocalMember {
  readonly name: string;
  readonly configFile: string;
  readonly logFile: string;
  /** The systemd unit whose journal is read if there is no log file. */
  readonly unit?: string;
}

/** Returns a gzipped tar archive. Sources that cannot be read are listed in `missing.json`. */
export async function createBundle(
  survey: Survey,
  findings: readonly Finding[],
  members: readonly LocalMember[],
): Promise<Buffer> {
  const files = new Map<string, unknown>([
    ['doctor.json', { version: programVersion, findings, reports: survey.reports }],
  ]);
  const missing: Record<string, string> = {};
  for (const [name, read] of [...clusterSources(survey), ...localSources(members)]) {
    try {
      files.set(name, await read());
    } catch (error) {
      // A parser's message is not used, because it quotes the input.
      missing[name] = error instanceof SyntaxError ? 'not valid JSON' : (error as Error).message;
    }
  }
  files.set('missing.json', missing);
  const entries = [...files].map(([name, content]) => {
    const text = typeof content === 'string' ? redactLog(content) : JSON.stringify(redactValue(content), undefined, 2);
    return { kind: 'file', name: `trimast-support/${name}`, data: Buffer.from(text), mode: 0o600 } as const;
  });
  return gzipSync(writeTar(entries));
}

type Source = readonly [name: string, read: () => Promise<unknown>];

function* clusterSources({ masters, nodes }: Survey): Iterable<Source> {
  for (const { name, status, access } of masters) {
    // Omits the scheduler's configuration, which can contain the keys of extenders.
    yield [`status/${name}.json`, async () => ({ ...status, schedulerConfiguration: undefined })];
    yield [`metrics/${name}.txt`, () => getText(access, '/metrics')];
  }
  const list = async <T>(resource: string) => {
    if (!masters[0]) throw new Error('no master answers');
    const path = `/api/v1/${resource}?resourceVersion=0&limit=${maxObjects}`;
    return (await getJson<{ items: T[] }>(masters[0].access, path)).items.slice(0, maxObjects);
  };
  yield ['nodes.json', async () => nodes.map(({ metadata, spec, status }) => ({ name: metadata?.name, spec, status }))];
  yield ['pods.json', async () => (await list<Pod>('pods')).map(podSummary)];
  yield ['events.json', async () => (await list<Event>('events')).map(eventSummary)];
}

function* localSources(members: readonly LocalMember[]): Iterable<Source> {
  if (members.length === 0) return;
  for (const member of members) {
    yield [`config/${member.name}.json`, async () => JSON.parse(await readFile(member.configFile, 'utf8'))];
    yield [`logs/${member.name}.log`, () => readLog(member)];
  }
  for (const [name, [program, ...args]] of Object.entries(hostCommands))
    yield [`host/${name}.txt`, () => runTool(program, args)];
}

function podSummary({ metadata, spec, status }: Pod): object {
  const containers = status?.containerStatuses?.map(({ name, ready, restartCount, state }) => {
    return { name, ready, restartCount, reason: (state?.waiting ?? state?.terminated)?.reason };
  });
  const { namespace, name } = metadata ?? {};
  return { namespace, name, node: spec?.nodeName, phase: status?.phase, address: status?.podIP, containers };
}

function eventSummary({ type, reason, involvedObject, count, lastTimestamp, eventTime }: Event): object {
  return { type, reason, involvedObject, count, time: lastTimestamp ?? eventTime };
}

async function readLog({ logFile, unit }: LocalMember): Promise<string> {
  if (unit !== undefined && !existsSync(logFile))
    return runTool('journalctl', [`--unit=${unit}`, `--lines=${maxJournalLines}`, '--output=cat', '--no-pager']);
  const file = await open(logFile);
  try {
    const position = Math.max(0, (await file.stat()).size - maxLogBytes);
    const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(maxLogBytes), position });
    // Drops a partial first line, which may hold a value without the field name by which it is redacted.
    const text = buffer.toString('utf8', 0, bytesRead);
    return position === 0 ? text : text.replace(/^.*\n?/, '');
  } finally {
    await file.close();
  }
}

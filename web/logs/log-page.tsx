/** The logs of a pod, or of all pods of a workload together. */
import { signal, useSignal, useSignalEffect } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import type { Target } from '../actions/action.ts';
import { call } from '../api/call.ts';
import { kindById } from '../api/kinds.ts';
import { ContainerChoice } from '../parts/container-choice.tsx';
import { formatRoute, go, route } from '../route.ts';
import { relatedTo } from '../text/related.ts';
import { logPath } from './attempt-log.ts';
import {
  type Attempt,
  attemptOf,
  containersOf,
  defaultContainer,
  hasPrevious,
  type Pod,
  stillness,
} from './attempts.ts';
import { beginningOf, beginnings } from './beginnings.ts';
import type { DeletedPodChoice } from './deleted-pods.ts';
import { LogFeed } from './feed.ts';
import { findHits } from './find.ts';
import { FindBar } from './find-bar.tsx';
import type { LogLine } from './line.ts';
import { BeginningChoice, LogState, Switch } from './log-controls.tsx';
import { headOf, LogLines } from './log-lines.tsx';
import { saveFile } from './save.ts';
import { useDeletedPods } from './use-deleted-pods.ts';
import { type PodsProps, usePods } from './use-pods.ts';

/** Display preferences, shared by all log pages. */
const wraps = signal(false);
const withTimes = signal(false);

export function LogPage({ kind, object }: Target) {
  if (kind.id === 'pods') return <Logs name="" pods={[object as Pod]} />;
  const related = relatedTo(kind.id, object).find((one) => one.kind === 'pods')!;
  const { name, namespace = '', uid = '' } = object.metadata;
  return <WorkloadLogs name={name} pods={kindById('pods')!} namespace={namespace} related={related} uid={uid} />;
}

function WorkloadLogs({ name, ...source }: PodsProps & { name: string }) {
  const pods = usePods(source).value;
  if (!pods) return <p class="empty">Loading…</p>;
  const { namespace, related } = source;
  return <Logs name={name} pods={pods} deleted={{ namespace, labelSelector: related.labelSelector ?? '' }} />;
}

interface LogsProps {
  /** The workload's name, or an empty string for a single pod. */
  readonly name: string;
  /** The pods to show: the existing ones, or the one deleted pod whose page this is. */
  readonly pods: readonly Pod[];
  /** Selects the deleted pods whose logs can also be shown. */
  readonly deleted?: DeletedPodChoice;
}

export function Logs({ name, pods: existing, deleted }: LogsProps) {
  const options = optionsOf();
  const withDeleted = useSignal(options.deleted !== undefined);
  const from = useSignal(options.from ?? beginnings[0]!.id);
  const previous = useSignal(options.previous !== undefined);
  const gone = useDeletedPods(withDeleted.value ? deleted : undefined, `${from} ${previous}`).value;
  const pods = [
    ...existing,
    ...gone.filter(({ metadata }) => !existing.some((pod) => pod.metadata.uid === metadata.uid)),
  ];
  const containers = [...new Set(pods.flatMap(containersOf))];
  const chosen = useSignal(options.container ?? '');
  const find = useSignal(options.find ?? '');
  useSignalEffect(() =>
    keepOptions({
      container: chosen.value,
      from: from.value === beginnings[0]!.id ? '' : from.value,
      previous: previous.value ? 'yes' : '',
      deleted: withDeleted.value ? 'yes' : '',
      find: find.value,
    }),
  );
  const marked = useSignal<number | undefined>(undefined);
  const isFollowing = useSignal(true);
  const container = chosen.value || defaultContainer(pods);

  const feed = useMemo(() => {
    isFollowing.value = true;
    marked.value = undefined;
    return new LogFeed({ beginning: beginningOf(from.value, Date.now()), previous: previous.value });
  }, [container, from.value, previous.value]);
  useEffect(() => () => feed.stop(), [feed]);
  const attempts = pods.flatMap((pod) => attemptOf(pod, container) ?? []);
  useEffect(() => feed.follow(attempts), [feed, attempts.map(({ id, isRunning }) => `${id} ${isRunning}`).join()]);

  const changes = feed.changes.value;
  const { lines, dropped } = feed.store;
  const hits = useMemo(() => findHits(lines, find.value).map((index) => index + dropped), [feed, changes, find.value]);
  const nameOf = useMemo(() => (line: LogLine) => (name ? shortName(line.origin.pod, name) : ''), [name]);
  const mayHavePrevious = previous.value || pods.some((pod) => hasPrevious(pod, container));

  async function download(): Promise<void> {
    const [only] = attempts;
    if (attempts.length === 1 && only) {
      const path = logPath(only, { previous: previous.value, timestamps: withTimes.value });
      return saveFile(`${only.pod}-${container}.log`, await (await call(path, { accept: '*/*' })).blob());
    }
    const texts = lines.map((line) => `${headOf(line, withTimes.value, nameOf)}${line.text}\n`);
    saveFile(`${name}-${container}.log`, new Blob(texts));
  }

  return (
    <section class="logs" aria-label="Logs">
      <div class="toolbar">
        <LogState feed={feed} stillness={stillnessOf(pods, container, attempts)} isPrevious={previous.value} />
        <FindBar find={find} hits={hits} marked={marked} />
      </div>
      <div class="toolbar">
        <ContainerChoice containers={containers} container={container} chosen={chosen} />
        <BeginningChoice from={from} />
        {mayHavePrevious && <Switch title="Previous container" on={previous} />}
        {deleted && <Switch title="Deleted pods" on={withDeleted} />}
        <Switch title="Timestamps" on={withTimes} />
        <Switch title="Wrap lines" on={wraps} />
        <button type="button" onClick={download}>
          Download
        </button>
      </div>
      <LogLines
        lines={lines}
        changes={changes}
        firstNumber={dropped}
        wraps={wraps.value}
        withTimes={withTimes.value}
        nameOf={nameOf}
        find={find.value}
        marked={marked.value}
        isFollowing={isFollowing}
      />
    </section>
  );
}

/** Reads the options from the URL. */
function optionsOf(): Readonly<Record<string, string>> {
  const current = route.peek();
  return (current.page === 'object' && current.options) || {};
}

/** Stores the options in the URL, so that a link shows the same view. */
function keepOptions(all: Readonly<Record<string, string>>): void {
  const current = route.peek();
  const options = Object.fromEntries(Object.entries(all).filter(([, value]) => value !== ''));
  const next = { ...current, options };
  if (current.page === 'object' && formatRoute(next) !== formatRoute(current)) go(next, true);
}

/** Explains why the logs are not growing, or returns an empty string if the container is running in some pod. */
function stillnessOf(pods: readonly Pod[], container: string, attempts: readonly Attempt[]): string {
  const [only] = pods;
  if (!only) return 'There are no pods';
  if (pods.length === 1) return stillness(only, container);
  return attempts.some(({ isRunning }) => isRunning) ? '' : 'No container is running';
}

/** Removes the workload's name from the start of a pod's name, if it is there. */
function shortName(pod: string, workload: string): string {
  return pod.startsWith(`${workload}-`) ? pod.slice(workload.length + 1) : pod;
}

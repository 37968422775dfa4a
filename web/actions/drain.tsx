import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { getJson } from '../api/call.ts';
import { make } from '../api/change.ts';
import { evict, evictAll, type Progress } from '../api/evict.ts';
import { kindById, pathOf } from '../api/kinds.ts';
import { reach } from '../api/persist.ts';
import { may, mayList } from '../api/rights.ts';
import { type Fate, type Pod, planDrain, replanDrain } from '../edit/drain-plan.ts';
import { closeDialog, Dialog } from '../parts/dialog.tsx';
import { notice } from '../parts/notice.tsx';
import { countOf } from '../text/kind-names.ts';
import { type Action, type ActionProps, pathOfTarget } from './action.ts';

export const drain: Action = {
  title: 'Drain',
  isOffered: ({ kind, object }) => {
    const pods = kindById('pods');
    if (kind.id !== 'nodes' || !pods || !mayList(pods, '')) return false;
    return may('patch', kind, object.metadata) && may('create', pods, {}, 'eviction');
  },
  Dialog: Drain,
};

const uidOf = ({ pod }: Fate) => pod.metadata.uid ?? '';

const leaving = (fates: readonly Fate[], withUnmanaged: boolean) =>
  fates.filter(({ type }) => type === 'goes' || (type === 'lost' && withUnmanaged));

async function podsOn(node: string, signal: AbortSignal): Promise<Pod[]> {
  const path = `${pathOf(kindById('pods')!)}?fieldSelector=spec.nodeName%3D${encodeURIComponent(node)}`;
  return (await reach(() => getJson<{ items: Pod[] }>(path, { signal }), signal)).items;
}

function Drain({ kind, object, onClose }: ActionProps) {
  const { name } = object.metadata;
  const fates = useSignal<readonly Fate[] | undefined>(undefined);
  const progress = useSignal<Readonly<Record<string, Progress>>>({});
  const withLost = useSignal(false);
  const phase = useSignal<'asks' | 'runs' | 'ended'>('asks');
  const problem = useSignal('');
  const ending = useRef(new AbortController());
  const going = leaving(fates.value ?? [], withLost.value);
  const gone = going.filter((fate) => progress.value[uidOf(fate)] === 'gone').length;

  const tell = (uid: string, next: Progress) => {
    progress.value = { ...progress.value, [uid]: next };
  };

  useEffect(() => {
    const { signal } = ending.current;
    const look = async () => {
      fates.value = planDrain(await podsOn(name, signal));
      // Use dry-run evictions to show which pods a disruption budget blocks before the user confirms.
      for (const fate of fates.value.filter(({ type }) => type === 'goes')) {
        if (phase.value !== 'asks') return;
        const reason = await evict(fate.pod, true, signal);
        if (reason && phase.value === 'asks') tell(uidOf(fate), { waits: reason });
      }
    };
    look().catch(fail);
    return () => ending.current.abort();
  }, []);

  function fail(error: Error): void {
    if (!ending.current.signal.aborted) problem.value = error.message;
  }

  async function run(event: Event): Promise<void> {
    event.preventDefault();
    phase.value = 'runs';
    problem.value = '';
    try {
      const body = { spec: { unschedulable: true } };
      await make({ method: 'PATCH', path: pathOfTarget({ kind, object }), type: 'merge', body });
      const { signal } = ending.current;
      fates.value = replanDrain(fates.value ?? [], await podsOn(name, signal));
      const pods = leaving(fates.value, withLost.value).map(({ pod }) => pod);
      await evictAll(pods, tell, signal);
      if (signal.aborted) return;
      phase.value = 'ended';
      notice.value = `Drained ${name}: ${countOf(pods.length, 'pod')} evicted.`;
    } catch (error) {
      phase.value = 'asks';
      fail(error as Error);
    }
  }

  function close(): void {
    if (phase.value === 'runs')
      notice.value = `Stopped draining ${name}: ${gone} of ${going.length} pods evicted. The node stays cordoned.`;
    onClose();
  }

  return (
    <Dialog title={`Drain ${name}`} onClose={close}>
      <form onSubmit={run}>
        {phase.value === 'asks' ? (
          <p>This cordons the node and evicts its pods. Their controllers recreate them on other nodes.</p>
        ) : (
          <p role="status">
            <progress aria-label="Evicted pods" max={going.length || 1} value={gone} /> {gone} of {going.length} pods
            evicted.
          </p>
        )}
        {fates.value ? (
          <>
            <Pods title="Evict" fates={going} progress={progress.value} />
            <Pods title="Skip" fates={fates.value.filter((fate) => !going.includes(fate))} progress={{}} />
          </>
        ) : (
          <p class="muted">Loading pods…</p>
        )}
        {phase.value === 'asks' && fates.value?.some(({ type }) => type === 'lost') && (
          <label class="choice">
            <input
              type="checkbox"
              checked={withLost}
              onChange={(event) => {
                withLost.value = event.currentTarget.checked;
              }}
            />
            Also evict pods without a controller; they are not recreated
          </label>
        )}
        <p class="problem" role="alert">
          {problem}
        </p>
        <div class="buttons">
          <button type="button" onClick={(event) => closeDialog(event.currentTarget)}>
            {{ asks: 'Cancel', runs: 'Stop', ended: 'Close' }[phase.value]}
          </button>
          {phase.value === 'asks' && (
            <button type="submit" class="danger" disabled={!fates.value}>
              Drain
            </button>
          )}
        </div>
      </form>
    </Dialog>
  );
}

interface PodsProps {
  readonly title: string;
  readonly fates: readonly Fate[];
  readonly progress: Readonly<Record<string, Progress>>;
}

function Pods({ title, fates, progress }: PodsProps) {
  if (fates.length === 0) return null;
  return (
    <section>
      <h3>
        {title}: {fates.length}
      </h3>
      <ul class="fates">
        {fates.map((fate) => {
          const { name, namespace } = fate.pod.metadata;
          const now = progress[uidOf(fate)];
          return (
            <li key={uidOf(fate)} class={now === 'gone' ? 'left' : ''}>
              <span>
                {name} <span class="muted">{namespace}</span>
              </span>
              <span class={typeof now === 'object' ? 'busy' : 'muted'}>{textOf(now) || fate.note}</span>
            </li>
          );
        })}
      </ul>
    </section>
  );
}

function textOf(progress: Progress | undefined): string {
  if (typeof progress === 'object') return progress.waits;
  if (progress === 'asked') return 'terminating';
  return progress === 'gone' ? 'evicted' : '';
}

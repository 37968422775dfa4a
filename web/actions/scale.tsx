import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { type Autoscaler, findAutoscaler } from '../api/autoscalers.ts';
import type { ChangeOptions } from '../api/change.ts';
import { may } from '../api/rights.ts';
import { replicasOf, scaleFrom } from '../api/scale.ts';
import { Checkbox } from '../parts/checkbox.tsx';
import { Question } from '../parts/question.tsx';
import { formatRoute } from '../route.ts';
import { countOf } from '../text/kind-names.ts';
import { type Action, type ActionProps, pathOfTarget } from './action.ts';

export const scale: Action = {
  title: 'Scale',
  isOffered: ({ kind, object }) =>
    kind.subresources.includes('scale') &&
    may('patch', kind, object.metadata, 'scale') &&
    replicasOf(object) !== undefined,
  Dialog: Scale,
};

function Scale({ kind, object, onClose }: ActionProps) {
  const { name, namespace = '' } = object.metadata;
  const current = replicasOf(object) ?? 0;
  const initial = useMemo(() => current, []);
  /** The replica count that the user has agreed to overwrite: at first, the count when the dialog opened. */
  const accepted = useSignal(initial);
  const text = useSignal(String(current));
  const autoscaler = useSignal<Autoscaler | undefined>(undefined);
  useEffect(() => {
    const ending = new AbortController();
    findAutoscaler(kind, object, ending.signal).then(
      (found) => (autoscaler.value = found),
      // Ignore the error, because scaling works without the hint about the autoscaler.
      () => undefined,
    );
    return () => ending.abort();
  }, []);
  const wanted = /^\d+$/.test(text.value.trim()) ? Number(text.value) : undefined;
  const hasConflict = current !== initial && current !== wanted;
  const canScale = wanted !== undefined && (!hasConflict || accepted.value === current);
  const attempt = (options: ChangeOptions) => scaleFrom(pathOfTarget({ kind, object }), object, wanted!, options);
  return (
    <Question
      title={`Scale ${name}`}
      button="Scale"
      attempt={canScale ? attempt : undefined}
      about={`${wanted} ${canScale}`}
      done={`Scaled ${name} to ${countOf(wanted ?? 0, 'replica')}.`}
      onClose={onClose}
    >
      <label>
        Replicas
        <input
          type="number"
          min={0}
          required
          value={text}
          onFocus={(event) => event.currentTarget.select()}
          onInput={(event) => (text.value = event.currentTarget.value)}
        />
      </label>
      <p>{wanted === undefined ? 'Enter the number of replicas.' : describe(current, wanted)}</p>
      {hasConflict && (
        <section class="conflicts">
          <p role="alert">
            <strong>Conflict.</strong> Someone else changed the replicas from {initial} to {current}.
          </p>
          <Checkbox isChecked={accepted.value === current} onChange={(is) => (accepted.value = is ? current : initial)}>
            Overwrite their value
          </Checkbox>
        </section>
      )}
      {autoscaler.value && wanted !== undefined && (
        <AutoscalerHint autoscaler={autoscaler.value} namespace={namespace} wanted={wanted} />
      )}
    </Question>
  );
}

interface HintProps {
  readonly autoscaler: Autoscaler;
  readonly namespace: string;
  readonly wanted: number;
}

function AutoscalerHint({ autoscaler: { kind, name, least, most }, namespace, wanted }: HintProps) {
  return (
    <p class="busy">
      The HorizontalPodAutoscaler <a href={formatRoute({ page: 'object', kind, namespace, name })}>{name}</a>{' '}
      {wanted === 0
        ? 'is inactive at 0 replicas, until you scale up again.'
        : `keeps the workload between ${least} and ${countOf(most, 'replica')}, and may override this value.`}
    </p>
  );
}

function describe(current: number, wanted: number): string {
  if (wanted === current) return `The workload already has ${countOf(current, 'replica')}.`;
  if (wanted === 0) return 'This stops all pods. The workload is unavailable until you scale it up.';
  return `This scales ${wanted > current ? 'up' : 'down'} from ${current} to ${countOf(wanted, 'replica')}.`;
}

/** A dialog that recreates a deleted object from its last state. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { type ChangeOptions, make } from '../api/change.ts';
import { findDeleted } from '../api/history.ts';
import { type Kind, pathOf } from '../api/kinds.ts';
import type { KubernetesObject } from '../api/object.ts';
import { hideSecrets } from '../edit/hide-secrets.ts';
import { restored } from '../edit/restored.ts';
import { go } from '../route.ts';
import { plural } from '../text/kind-names.ts';
import { Choices } from './choices.tsx';
import { Question } from './question.tsx';
import { useYaml } from './use-yaml.ts';

interface RestoreProps {
  readonly kind: Kind;
  /** An empty string selects all namespaces. */
  readonly namespace: string;
  /** If absent, the user chooses from the recently deleted objects. */
  readonly object?: KubernetesObject | undefined;
  readonly onClose: () => void;
}

export function Restore({ kind, namespace, object, onClose }: RestoreProps) {
  const yaml = useYaml();
  const found = useSignal<readonly KubernetesObject[]>([]);
  const isLooking = useSignal(!object);
  const problem = useSignal('');
  const chosen = useSignal(object);

  useEffect(() => {
    if (object) return;
    const ending = new AbortController();
    findDeleted(kind, namespace, ending.signal, (objects) => {
      found.value = objects;
      if (!chosen.value || !objects.includes(chosen.value)) chosen.value = objects[0];
    })
      .catch((error: Error) => {
        if (!ending.signal.aborted) problem.value = error.message;
      })
      .finally(() => {
        isLooking.value = false;
      });
    return () => ending.abort();
  }, []);

  const wanted = chosen.value && restored(chosen.value);
  const { name = '', namespace: place = '' } = wanted?.metadata ?? {};
  const attempt = async (options: ChangeOptions) => [
    await make({ method: 'POST', path: pathOf(kind, place), body: wanted }, options),
  ];
  const shown = kind.id === 'secrets' && wanted ? hideSecrets(wanted, wanted)[1] : wanted;
  return (
    <Question
      title={object ? `Restore ${name}` : `Recently deleted ${plural(kind.kind)}`}
      button="Restore"
      isWide
      attempt={wanted && attempt}
      about={JSON.stringify(wanted)}
      done={`Restored ${name}.`}
      onDone={() => go({ page: 'object', kind: kind.id, namespace: place, name })}
      onClose={onClose}
    >
      {problem.value && <p class="problem">{problem}</p>}
      {!object && found.value.length === 0 && !problem.value && (
        <p class="muted">
          {isLooking.value
            ? 'Loading…'
            : 'No object of this kind was deleted in the last few minutes. Objects with a controller are not listed.'}
        </p>
      )}
      <Choices
        label="Deleted"
        choices={found.value.map((one) => ({
          value: one,
          text: one.metadata.name,
          hint: namespace ? '' : (one.metadata.namespace ?? ''),
        }))}
        chosen={chosen.value}
        onChoose={(next) => {
          chosen.value = next;
        }}
      />
      {yaml && shown && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reached by the keyboard
        <section class="difference" tabIndex={0} aria-label="Last known manifest">
          <span>{yaml.writeYaml(shown)}</span>
        </section>
      )}
    </Question>
  );
}

/**
 * Shows a diff of the user's change against the current object, and saves only that change. Concurrent changes of
 * other fields are merged. For a conflict the user must choose a side, and chooses again if the conflict changes.
 */
import { useSignal } from '@preact/signals';
import { type ActionProps, pathOfTarget } from '../actions/action.ts';
import { getJson } from '../api/call.ts';
import { type ChangeOptions, make } from '../api/change.ts';
import { isOlder, type KubernetesObject } from '../api/object.ts';
import { reach } from '../api/persist.ts';
import { hideSecrets } from '../edit/hide-secrets.ts';
import type { Conflict } from '../edit/merge.ts';
import { type OwnChange, propose, type Side } from '../edit/own-change.ts';
import { sameValue } from '../edit/values.ts';
import { Choices } from './choices.tsx';
import { Difference } from './difference.tsx';
import { Question, type QuestionProps } from './question.tsx';

interface EditProps extends Omit<QuestionProps, 'attempt' | 'about' | 'isWide'>, ActionProps {
  /** Undefined while there is nothing to save yet. */
  readonly change: OwnChange | undefined;
}

const maxTries = 10;

export function EditConfirmation({ kind, object, change, children, ...question }: EditProps) {
  const fetched = useSignal<KubernetesObject | undefined>(undefined);
  const choice = useSignal<{ readonly side: Side; readonly conflicts: readonly Conflict[] } | undefined>(undefined);
  const current = fetched.value && isOlder(object, fetched.value) ? fetched.value : object;
  const conflicts = change ? propose(change, current).conflicts : [];
  const side = sameValue(choice.value?.conflicts, conflicts) ? choice.value?.side : undefined;
  const proposal = change && propose(change, current, side);
  const { before, after } = proposal ?? {};
  const shown = kind.id === 'secrets' && proposal ? hideSecrets(proposal.before, proposal.after) : [before, after];
  const canSave = proposal !== undefined && proposal.patch.length > 0 && (conflicts.length === 0 || side !== undefined);

  async function attempt(options: ChangeOptions) {
    const path = pathOfTarget({ kind, object });
    let seen = current;
    for (let tries = 1; ; tries++) {
      const { patch } = propose(change!, seen, side);
      try {
        return patch.length > 0 ? [await make({ method: 'PATCH', path, type: 'json', body: patch }, options)] : [];
      } catch (error) {
        const latest = await reach(() => getJson<KubernetesObject>(path), options.signal);
        const isSame = latest.metadata.resourceVersion === seen.metadata.resourceVersion;
        if (isSame || tries === maxTries) throw error;
        seen = latest;
        fetched.value = latest;
        const isNew = (found: Conflict) => !conflicts.some((known) => sameValue(known, found));
        if (propose(change!, latest).conflicts.some(isNew))
          throw new Error('Not saved: someone else just changed the same fields. Review the diff and choose again.');
      }
    }
  }

  return (
    <Question
      {...question}
      isWide
      attempt={canSave ? attempt : undefined}
      about={JSON.stringify([proposal?.patch, side])}
    >
      {children}
      {conflicts.length > 0 && (
        <Conflicts conflicts={conflicts} side={side} onChoose={(next) => (choice.value = { side: next, conflicts })} />
      )}
      {proposal && <Difference before={shown[0]} after={shown[1]} none="There are no changes to save." />}
    </Question>
  );
}

const sides = [
  { value: 'mine', text: 'Overwrite their values', hint: '' },
  { value: 'theirs', text: 'Keep their values', hint: 'and save only my other changes' },
] as const;

interface ConflictsProps {
  readonly conflicts: readonly Conflict[];
  readonly side: Side | undefined;
  readonly onChoose: (side: Side) => void;
}

function Conflicts({ conflicts, side, onChoose }: ConflictsProps) {
  return (
    <section class="conflicts">
      <p role="alert">
        <strong>Conflict.</strong> Someone else also changed these fields:
      </p>
      <ul>
        {conflicts.map(({ field }) => (
          <li key={field}>
            <code>{field}</code>
          </li>
        ))}
      </ul>
      <Choices label="Conflict resolution" choices={sides} chosen={side} onChoose={onChoose} />
    </section>
  );
}

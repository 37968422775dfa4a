import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { type Amount, findDependents } from '../api/dependents.ts';
import { may } from '../api/rights.ts';
import { Confirmation } from '../parts/confirmation.tsx';
import { dataLoss } from '../text/data-loss.ts';
import { plural } from '../text/kind-names.ts';
import { type Action, type ActionProps, pathOfTarget } from './action.ts';

export const remove: Action = {
  title: 'Delete',
  isOffered: ({ kind, object }) => may('delete', kind, object.metadata) && !object.metadata.deletionTimestamp,
  Dialog: Delete,
};

function Delete({ kind, object, onClose }: ActionProps) {
  const { name, uid, ownerReferences = [] } = object.metadata;
  const dependents = useSignal<readonly Amount[] | undefined>(undefined);
  const problem = useSignal('');
  const isOrphaning = useSignal(false);
  const isNamespace = kind.id === 'namespaces';
  const [owner] = ownerReferences;
  // The UID precondition protects a new object that has been created with the same name meanwhile.
  const body = { propagationPolicy: isOrphaning.value ? 'Orphan' : 'Background', preconditions: { uid } };

  useEffect(() => {
    findDependents(kind, object).then(
      (found) => {
        dependents.value = found;
      },
      (error: Error) => {
        problem.value = error.message;
      },
    );
  }, []);

  return (
    <Confirmation
      title={`Delete ${kind.kind} ${name}`}
      button="Delete"
      isDangerous
      changes={[{ method: 'DELETE', path: pathOfTarget({ kind, object }), body }]}
      done={`Deleted ${name}.`}
      onClose={onClose}
    >
      {dataLoss[kind.id] && <p class="conflicts">{dataLoss[kind.id]}</p>}
      {owner && (
        <p>
          Its owner, {owner.kind} {owner.name}, may create a replacement.
        </p>
      )}
      {problem.value && <p class="busy">Cannot list the dependents: {problem}</p>}
      {!problem.value && (
        <Dependents
          found={dependents.value}
          text={
            isNamespace
              ? 'Everything in this namespace is deleted:'
              : `These dependents will be ${isOrphaning.value ? 'kept' : 'deleted too'}:`
          }
        />
      )}
      {!isNamespace && (dependents.value ?? []).length > 0 && (
        <label class="choice">
          <input
            type="checkbox"
            checked={isOrphaning}
            onChange={(event) => {
              isOrphaning.value = event.currentTarget.checked;
            }}
          />
          Keep the dependents (orphan them)
        </label>
      )}
    </Confirmation>
  );
}

function Dependents({ found, text }: { found: readonly Amount[] | undefined; text: string }) {
  if (!found) return <p class="muted">Looking for dependents…</p>;
  if (found.length === 0) return <p>No dependents were found.</p>;
  return (
    <div>
      <p>{text}</p>
      <ul class="amounts">
        {found.map(({ kind, count, isLeast }) => (
          <li key={kind.id}>
            {isLeast && 'at least '}
            {count.toLocaleString('en')} {count === 1 ? kind.kind : plural(kind.kind)}
          </li>
        ))}
      </ul>
    </div>
  );
}

import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { getJson } from '../api/call.ts';
import { kindById, pathOf } from '../api/kinds.ts';
import type { KubernetesObject } from '../api/object.ts';
import { reach } from '../api/persist.ts';
import { may, mayList } from '../api/rights.ts';
import { editable } from '../edit/own-change.ts';
import { type Revision, revisionsOf } from '../edit/revisions.ts';
import { sameValue } from '../edit/values.ts';
import { Choices } from '../parts/choices.tsx';
import { EditConfirmation } from '../parts/edit-confirmation.tsx';
import { cellText } from '../text/now.ts';
import type { Action, ActionProps } from './action.ts';

/** For each workload kind, the kind that stores its earlier pod templates. */
const keepers: Readonly<Record<string, string>> = {
  'deployments.apps': 'replicasets.apps',
  'statefulsets.apps': 'controllerrevisions.apps',
  'daemonsets.apps': 'controllerrevisions.apps',
};

export const rollBack: Action = {
  title: 'Roll back',
  isOffered: ({ kind, object: { metadata } }) => {
    const keeper = kindById(keepers[kind.id] ?? '');
    return keeper !== undefined && mayList(keeper, metadata.namespace ?? '') && may('patch', kind, metadata);
  },
  Dialog: RollBack,
};

function RollBack({ kind, object, onClose }: ActionProps) {
  const { name, namespace = '' } = object.metadata;
  const revisions = useSignal<readonly Revision[] | undefined>(undefined);
  const problem = useSignal('');
  const chosen = useSignal<Revision | undefined>(undefined);
  const spec = Object(object.spec);

  useEffect(() => {
    reach(() => getJson<{ items: KubernetesObject[] }>(pathOf(kindById(keepers[kind.id]!)!, namespace))).then(
      ({ items }) => {
        // Omit the revision that matches the current template.
        revisions.value = revisionsOf(object, items).filter(({ template }) => !sameValue(template, spec.template));
        chosen.value = revisions.value[0];
      },
      (error: Error) => {
        problem.value = error.message;
      },
    );
  }, []);

  // The base version is captured when the dialog opens, so that a rollout that starts later shows up as a conflict.
  const base = useMemo(() => editable(object), []);
  const mine = chosen.value && { ...base, spec: { ...base.spec, template: chosen.value.template } };
  return (
    <EditConfirmation
      kind={kind}
      object={object}
      title={`Roll back ${name}`}
      button="Roll back"
      change={mine && { base, mine }}
      done={`Rolling back ${name} to revision ${chosen.value?.number}.`}
      onClose={onClose}
    >
      {problem.value && <p class="problem">{problem}</p>}
      {revisions.value?.length === 0 && <p>There is no earlier revision.</p>}
      <Choices
        label="Revision"
        choices={(revisions.value ?? []).map((revision) => ({
          value: revision,
          text: `Revision ${revision.number}`,
          hint: [`${cellText({ sinceMs: revision.createdMs })} ago`, revision.cause].filter(Boolean).join(', '),
        }))}
        chosen={chosen.value}
        onChoose={(revision) => {
          chosen.value = revision;
        }}
      />
      {spec.paused && <p>The rollout is paused. Pods are replaced after you resume it.</p>}
    </EditConfirmation>
  );
}

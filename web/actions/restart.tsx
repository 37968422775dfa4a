import { useMemo } from 'preact/hooks';
import { may } from '../api/rights.ts';
import { restartable, restartPatch } from '../edit/restart.ts';
import { Confirmation } from '../parts/confirmation.tsx';
import { type Action, type ActionProps, pathOfTarget } from './action.ts';

export const restart: Action = {
  title: 'Restart',
  isOffered: ({ kind, object }) => restartable.has(kind.id) && may('patch', kind, object.metadata),
  Dialog: Restart,
};

function Restart({ kind, object, onClose }: ActionProps) {
  const { name } = object.metadata;
  const body = useMemo(() => restartPatch(Date.now()), []);
  const change = {
    method: 'PATCH' as const,
    path: pathOfTarget({ kind, object }),
    type: 'merge' as const,
    body,
  };
  return (
    <Confirmation
      title={`Restart ${name}`}
      button="Restart"
      changes={[change]}
      done={`Restarting ${name}.`}
      onClose={onClose}
    >
      <p>All pods are replaced according to the update strategy.</p>
      {Object(object.spec).paused && <p>The rollout is paused. Pods are replaced after you resume it.</p>}
    </Confirmation>
  );
}

import { may } from '../api/rights.ts';
import { Confirmation } from '../parts/confirmation.tsx';
import { type Action, type ActionProps, pathOfTarget, type Target } from './action.ts';

const isPaused = ({ object }: Target) => Object(object.spec).paused === true;
const mayPause = ({ kind, object }: Target) => kind.id === 'deployments.apps' && may('patch', kind, object.metadata);

export const pause: Action = {
  title: 'Pause rollout',
  isOffered: (target) => mayPause(target) && !isPaused(target),
  Dialog: (props) => (
    <Pause {...props} verb="Pause" paused>
      <p>Changes to the pod template are not rolled out until you resume. Scaling still works.</p>
    </Pause>
  ),
};

export const resume: Action = {
  title: 'Resume rollout',
  isOffered: (target) => mayPause(target) && isPaused(target),
  Dialog: (props) => (
    <Pause {...props} verb="Resume" paused={false}>
      <p>Pending changes to the pod template will be rolled out.</p>
    </Pause>
  ),
};

interface PauseProps extends ActionProps {
  readonly verb: string;
  readonly paused: boolean;
  readonly children: preact.ComponentChildren;
}

function Pause({ kind, object, onClose, verb, paused, children }: PauseProps) {
  const { name } = object.metadata;
  return (
    <Confirmation
      title={`${verb} the rollout of ${name}`}
      button={verb}
      changes={[{ method: 'PATCH', path: pathOfTarget({ kind, object }), type: 'merge', body: { spec: { paused } } }]}
      done={`${verb}d the rollout of ${name}.`}
      onClose={onClose}
    >
      {children}
    </Confirmation>
  );
}

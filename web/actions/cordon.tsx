import { may } from '../api/rights.ts';
import { Confirmation } from '../parts/confirmation.tsx';
import { type Action, type ActionProps, pathOfTarget, type Target } from './action.ts';

export const isCordoned = ({ object }: Target) => Object(object.spec).unschedulable === true;
const mayCordon = ({ kind, object }: Target) => kind.id === 'nodes' && may('patch', kind, object.metadata);

export const cordon: Action = {
  title: 'Cordon',
  isOffered: (target) => mayCordon(target) && !isCordoned(target),
  Dialog: (props) => (
    <Cordon {...props} verb="Cordon" text="No new pods will be scheduled on this node. Existing pods keep running." />
  ),
};

export const uncordon: Action = {
  title: 'Uncordon',
  isOffered: (target) => mayCordon(target) && isCordoned(target),
  Dialog: (props) => (
    <Cordon
      {...props}
      verb="Uncordon"
      text="New pods can be scheduled on this node again. Existing pods are not moved back."
    />
  ),
};

function Cordon({ kind, object, onClose, verb, text }: ActionProps & { verb: string; text: string }) {
  const { name } = object.metadata;
  const unschedulable = verb === 'Cordon' ? true : null;
  return (
    <Confirmation
      title={`${verb} ${name}`}
      button={verb}
      changes={[
        { method: 'PATCH', path: pathOfTarget({ kind, object }), type: 'merge', body: { spec: { unschedulable } } },
      ]}
      done={`${verb}ed ${name}.`}
      onClose={onClose}
    >
      <p>{text}</p>
    </Confirmation>
  );
}

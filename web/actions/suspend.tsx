import { may } from '../api/rights.ts';
import { Confirmation } from '../parts/confirmation.tsx';
import { type Action, type ActionProps, pathOfTarget, type Target } from './action.ts';

const isSuspended = ({ object }: Target) => Object(object.spec).suspend === true;
const texts: Readonly<Record<string, readonly [suspend: string, resume: string]>> = {
  'cronjobs.batch': [
    'No new Jobs will be started. Running Jobs continue.',
    'Jobs start on schedule again. The most recent missed run may start immediately.',
  ],
  'jobs.batch': [
    'Running pods will be terminated. New pods start when you resume the Job.',
    'The Job will start its pods.',
  ],
};
const maySuspend = ({ kind, object }: Target) => kind.id in texts && may('patch', kind, object.metadata);
/**
 * Whether the Job has completed successfully, in which case it cannot be suspended. A failed Job has no
 * `completionTime`.
 */
const isOver = ({ object }: Target) => 'completionTime' in Object(object.status);

export const suspend: Action = {
  title: 'Suspend',
  isOffered: (target) => maySuspend(target) && !isSuspended(target) && !isOver(target),
  Dialog: (props) => <Suspend {...props} isSuspending />,
};

export const unsuspend: Action = {
  title: 'Resume',
  isOffered: (target) => maySuspend(target) && isSuspended(target),
  Dialog: (props) => <Suspend {...props} isSuspending={false} />,
};

function Suspend({ kind, object, onClose, isSuspending }: ActionProps & { isSuspending: boolean }) {
  const { name } = object.metadata;
  const verb = isSuspending ? 'Suspend' : 'Resume';
  const body = { spec: { suspend: isSuspending } };
  return (
    <Confirmation
      title={`${verb} ${name}`}
      button={verb}
      changes={[{ method: 'PATCH', path: pathOfTarget({ kind, object }), type: 'merge', body }]}
      done={`${isSuspending ? 'Suspended' : 'Resumed'} ${name}.`}
      onClose={onClose}
    >
      <p>{texts[kind.id]?.[isSuspending ? 0 : 1]}</p>
    </Confirmation>
  );
}

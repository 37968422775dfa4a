import { useMemo } from 'preact/hooks';
import { kindById, pathOf } from '../api/kinds.ts';
import type { KubernetesObject } from '../api/object.ts';
import { may } from '../api/rights.ts';
import { Confirmation } from '../parts/confirmation.tsx';
import { go } from '../route.ts';
import type { Action, ActionProps } from './action.ts';

export const runNow: Action = {
  title: 'Run now',
  isOffered: ({ kind, object: { metadata } }) => {
    const jobs = kindById('jobs.batch');
    return kind.id === 'cronjobs.batch' && jobs !== undefined && may('create', jobs, { namespace: metadata.namespace });
  },
  Dialog: RunNow,
};

function RunNow({ kind, object, onClose }: ActionProps) {
  const { name, namespace = '' } = object.metadata;
  const jobs = kindById('jobs.batch')!;
  const job = useMemo(() => jobOf(object, `${kind.group}/${kind.version}`, Date.now()), []);
  return (
    <Confirmation
      title={`Run ${name} now`}
      button="Run now"
      changes={[{ method: 'POST', path: pathOf(jobs, namespace), body: job }]}
      done={`Created Job ${job.metadata.name}.`}
      onDone={() => go({ page: 'object', kind: jobs.id, namespace, name: job.metadata.name })}
      onClose={onClose}
    >
      <p>This creates the Job {job.metadata.name} now. The schedule does not change.</p>
    </Confirmation>
  );
}

/** The maximum length of a Job's name, which must fit in a label of its pods. */
const maxNameLength = 63;

/** Builds a Job from a CronJob, as `kubectl create job --from` does. */
export function jobOf({ metadata, spec }: KubernetesObject, apiVersion: string, nowMs: number) {
  const { name, uid = '' } = metadata;
  const template = Object(Object(spec).jobTemplate);
  const suffix = `-${Math.floor(nowMs / 1_000).toString(36)}`;
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name: name.slice(0, maxNameLength - suffix.length) + suffix,
      labels: { ...template.metadata?.labels },
      annotations: { ...template.metadata?.annotations, 'cronjob.kubernetes.io/instantiate': 'manual' },
      ownerReferences: [{ apiVersion, kind: 'CronJob', name, uid, controller: true }],
    },
    spec: template.spec,
  };
}

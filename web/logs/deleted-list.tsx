/** Lists deleted pods, each with a link to its log. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { closeDialog, Dialog } from '../parts/dialog.tsx';
import { formatRoute } from '../route.ts';
import { formatDuration } from '../text/duration.ts';
import { type DeletedPod, findDeletedPods } from './deleted-pods.ts';

interface DeletedListProps {
  /** An empty string selects all namespaces. */
  readonly namespace: string;
  readonly onClose: () => void;
}

export function DeletedList({ namespace, onClose }: DeletedListProps) {
  const found = useSignal<readonly DeletedPod[] | undefined>(undefined);
  const problem = useSignal('');
  useEffect(() => {
    const over = new AbortController();
    findDeletedPods({ namespace }, over.signal).then(
      (pods) => {
        found.value = pods;
      },
      (error: Error) => {
        if (!over.signal.aborted) problem.value = error.message;
      },
    );
    return () => over.abort();
  }, []);
  const pods = found.value;
  const nowMs = Date.now();
  return (
    <Dialog title="Logs of deleted pods" onClose={onClose}>
      {problem.value && <p class="problem">{problem}</p>}
      {!problem.value && !pods?.length && (
        <p class="muted">{pods ? 'No logs of deleted pods were found.' : 'Loading…'}</p>
      )}
      {pods && pods.length > 0 && (
        <ul class="deleted-pods">
          {pods.map((pod) => (
            <li key={`${pod.node}/${pod.id}`}>
              <a
                href={formatRoute({
                  page: 'object',
                  kind: 'pods',
                  namespace: pod.namespace,
                  name: pod.name,
                  tab: 'logs',
                })}
              >
                {pod.name}
              </a>
              <span class="muted">
                {!namespace && `in ${pod.namespace}, `}
                {formatDuration(Math.max(0, nowMs - pod.removedAtMs))} ago
              </span>
            </li>
          ))}
        </ul>
      )}
      <div class="buttons">
        <button type="button" onClick={(event) => closeDialog(event.currentTarget)}>
          Close
        </button>
      </div>
    </Dialog>
  );
}

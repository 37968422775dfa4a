/** Shows a deleted pod's log on that pod's page, as long as a node retains it. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Pod } from './attempts.ts';
import { findDeletedPods, podOfDeleted } from './deleted-pods.ts';
import { Logs } from './log-page.tsx';

export function DeletedPod({ namespace, name }: { readonly namespace: string; readonly name: string }) {
  const pod = useSignal<Pod | undefined>(undefined);
  useEffect(() => {
    const over = new AbortController();
    findDeletedPods({ namespace, name }, over.signal).then(
      ([latest]) => {
        pod.value = latest && podOfDeleted(latest);
      },
      // Ignore the error: the page already says that the pod does not exist.
      () => undefined,
    );
    return () => over.abort();
  }, []);
  return pod.value ? <Logs name="" pods={[pod.value]} /> : null;
}

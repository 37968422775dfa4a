import { type Signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Pod } from './attempts.ts';
import { type DeletedPodChoice, findDeletedPods, podOfDeleted } from './deleted-pods.ts';

/** Only this many of the most recently deleted pods are shown. */
const mostPods = 100;

/** Fetches the deleted pods, and again whenever `occasion` changes. With an undefined `choice`, the result is empty. */
export function useDeletedPods(choice: DeletedPodChoice | undefined, occasion: string): Signal<readonly Pod[]> {
  const pods = useSignal<readonly Pod[]>([]);
  useEffect(() => {
    if (!choice) {
      pods.value = [];
      return;
    }
    const over = new AbortController();
    findDeletedPods(choice, over.signal).then(
      (found) => {
        pods.value = found.slice(0, mostPods).map(podOfDeleted);
      },
      // Ignore the error: the logs of the existing pods are still shown.
      () => undefined,
    );
    return () => over.abort();
  }, [choice === undefined, choice?.namespace, choice?.labelSelector, occasion]);
  return pods;
}

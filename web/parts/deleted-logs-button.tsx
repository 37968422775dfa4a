import { useSignal } from '@preact/signals';
import type { Kind } from '../api/kinds.ts';
import { may } from '../api/rights.ts';
import { Lazy } from './lazy.tsx';

const load = async () => (await import('../logs/deleted-list.tsx')).DeletedList;

/**
 * Opens the list of deleted pods that still have logs. The button is shown only to users who may read the logs of all
 * pods in the namespace.
 */
export function DeletedLogsButton({ pods, namespace }: { pods: Kind; namespace: string }) {
  const isOpen = useSignal(false);
  if (!may('get', pods, { namespace }, 'log')) return null;
  const onClose = () => {
    isOpen.value = false;
  };
  return (
    <>
      <button type="button" onClick={() => (isOpen.value = true)}>
        Deleted…
      </button>
      {isOpen.value && <Lazy load={load} props={{ namespace, onClose }} />}
    </>
  );
}

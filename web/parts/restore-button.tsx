import { useSignal } from '@preact/signals';
import type { Kind } from '../api/kinds.ts';
import type { KubernetesObject } from '../api/object.ts';
import { may } from '../api/rights.ts';
import { Lazy } from './lazy.tsx';

const load = async () => (await import('./restore.tsx')).Restore;

interface RestoreButtonProps {
  readonly text: string;
  readonly kind: Kind;
  readonly namespace: string;
  readonly object?: KubernetesObject | undefined;
}

/** Opens the restore dialog. The button is shown only to users who may create objects of this kind. */
export function RestoreButton({ text, ...props }: RestoreButtonProps) {
  const isOpen = useSignal(false);
  if (!may('create', props.kind, { namespace: props.namespace })) return null;
  const onClose = () => {
    isOpen.value = false;
  };
  return (
    <>
      <button type="button" onClick={() => (isOpen.value = true)}>
        {text}
      </button>
      {isOpen.value && <Lazy load={load} props={{ ...props, onClose }} />}
    </>
  );
}

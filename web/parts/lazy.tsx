import { useSignal } from '@preact/signals';
import type { ComponentType } from 'preact';
import { useEffect } from 'preact/hooks';
import { persist } from '../api/persist.ts';

interface LazyProps<P extends object> {
  /** Loads the component. It is called only on mount, so later values of this prop are ignored. */
  readonly load: () => Promise<ComponentType<P>>;
  readonly props: P;
}

/** Loads a component on demand, to keep it out of the initial bundle. It renders nothing until then. */
export function Lazy<P extends object>({ load, props }: LazyProps<P>) {
  const found = useSignal<{ readonly Part: ComponentType<P> } | undefined>(undefined);
  useEffect(() => {
    void persist(load).then((Part) => {
      found.value = { Part };
    });
  }, []);
  if (!found.value) return null;
  const { Part } = found.value;
  return <Part {...props} />;
}

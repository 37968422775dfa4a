import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef } from 'preact/hooks';

interface DialogProps {
  readonly title: string;
  readonly isWide?: boolean;
  /**
   * Called when the browser closes the dialog, as on Escape or through {@link closeDialog}. The parent must then
   * unmount it.
   */
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/**
 * A modal dialog that is open while it is mounted. The browser traps the focus, closes it on Escape, and restores the
 * focus.
 */
export function Dialog({ title, isWide = false, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const heading = useId();
  useEffect(() => dialog.current!.showModal(), []);
  return (
    <dialog ref={dialog} class={isWide ? 'asks wide' : 'asks'} aria-labelledby={heading} onClose={onClose}>
      <h2 id={heading}>{title}</h2>
      {children}
    </dialog>
  );
}

/** Closes the dialog through the browser, so that the focus is restored. */
export function closeDialog(inside: Element): void {
  inside.closest('dialog')?.close();
}

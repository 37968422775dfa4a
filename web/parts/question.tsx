/**
 * A confirmation dialog for a change. It sends a dry run at once, so that the user sees a rejection before confirming.
 */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { Failure, isCutOff } from '../api/call.ts';
import type { Answer, ChangeOptions } from '../api/change.ts';
import type { KubernetesObject } from '../api/object.ts';
import { closeDialog, Dialog } from './dialog.tsx';
import { notice } from './notice.tsx';

export interface QuestionProps {
  readonly title: string;
  /** The label of the confirmation button. */
  readonly button: string;
  readonly isDangerous?: boolean;
  readonly isWide?: boolean;
  /**
   * Sends the change, or its dry run. Undefined disables the button.
   *
   * @throws Error with the reason for a rejection
   */
  readonly attempt: ((options: ChangeOptions) => Promise<readonly Answer[]>) | undefined;
  /** A key for the inputs of `attempt`. The dry run is repeated when it changes. */
  readonly about: string;
  /** The notice to show after success. */
  readonly done: string;
  /** Called after success, with the last object that the server returned. */
  readonly onDone?: ((last: KubernetesObject | undefined) => void) | undefined;
  readonly onRefused?: ((reason: Error) => void) | undefined;
  readonly onClose: () => void;
  /** Explains what will happen, and holds the input fields. */
  readonly children?: ComponentChildren;
}

/** Debounces the dry run while the user types. */
const settleMs = 200;

export function Question(props: QuestionProps) {
  const { attempt, about, button, isDangerous = false, done, onDone, onRefused, onClose, children, ...dialog } = props;
  const problem = useSignal('');
  const warnings = useSignal<readonly string[]>([]);
  const isBusy = useSignal(false);
  const form = useRef<HTMLFormElement>(null);
  const trial = useRef<AbortController | undefined>(undefined);

  useEffect(() => {
    problem.value = '';
    warnings.value = [];
    if (!attempt) return;
    const ending = new AbortController();
    trial.current = ending;
    const timer = setTimeout(async () => {
      try {
        const answers = await attempt({ isTrial: true, signal: ending.signal });
        warnings.value = answers.flatMap((answer) => answer.warnings);
      } catch (error) {
        // Show only definite rejections. A failed connection does not mean that the change is invalid.
        if (!ending.signal.aborted && error instanceof Failure && error.isFinal) refuse(error);
      }
    }, settleMs);
    return () => {
      clearTimeout(timer);
      ending.abort();
    };
  }, [about]);

  function refuse(error: unknown): void {
    problem.value = (error as Error).message;
    onRefused?.(error as Error);
  }

  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    // Abort the dry run, which could otherwise conflict with the real change.
    trial.current?.abort();
    isBusy.value = true;
    problem.value = '';
    try {
      const answers = (await attempt?.({})) ?? [];
      notice.value = done;
      closeDialog(form.current!);
      onDone?.(answers.at(-1)?.object);
    } catch (error) {
      refuse(error);
    } finally {
      isBusy.value = false;
    }
  }

  return (
    <Dialog {...dialog} onClose={onClose}>
      <form ref={form} onSubmit={submit}>
        {children}
        {warnings.value.map((text) => (
          <p key={text} class="busy">
            Warning: {text}
          </p>
        ))}
        <p class="problem" role="alert">
          {isBusy.value && isCutOff.value ? 'Connection lost. Retrying…' : problem}
        </p>
        <div class="buttons">
          <button type="button" onClick={(event) => closeDialog(event.currentTarget)}>
            Cancel
          </button>
          <button type="submit" class={isDangerous ? 'danger' : 'primary'} disabled={isBusy.value || !attempt}>
            {button}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

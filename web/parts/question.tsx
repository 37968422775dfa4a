/** Asks before something is changed. It is tried on the server at once, so that a refusal comes before the decision. */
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
  /** What it is answered with. */
  readonly button: string;
  readonly isDangerous?: boolean;
  readonly isWide?: boolean;
  /** Tries it, or does it. Undefined: there is nothing to do yet. @throws Error with the reason why not */
  readonly attempt: ((options: ChangeOptions) => Promise<readonly Answer[]>) | undefined;
  /** All that the attempt depends on: with another, it is tried anew. */
  readonly about: string;
  /** Said once it is done. */
  readonly done: string;
  /** With what the server made of it. */
  readonly onDone?: ((last: KubernetesObject | undefined) => void) | undefined;
  readonly onRefused?: ((reason: Error) => void) | undefined;
  readonly onClose: () => void;
  /** Says in plain words what will happen, and has the fields on which that depends. */
  readonly children?: ComponentChildren;
}

/** While somebody types. */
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
        // Who does not answer has refused nothing.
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
    // It would be judged beside what it tries.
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

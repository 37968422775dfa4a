/**
 * The confirmation dialog of a bulk action. It names every selected object, starts a dry run for each, and reports the
 * result for each.
 */
import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { Failure } from '../api/call.ts';
import { make } from '../api/change.ts';
import type { Kind } from '../api/kinds.ts';
import type { Row } from '../api/table.ts';
import { Checkbox } from '../parts/checkbox.tsx';
import { closeDialog, Dialog } from '../parts/dialog.tsx';
import { notice } from '../parts/notice.tsx';
import { countOf } from '../text/kind-names.ts';
import { type BulkAction, changeOf } from './bulk-actions.ts';
import { runEach } from './run-each.ts';

interface BulkDialogProps {
  readonly kind: Kind;
  readonly action: BulkAction;
  /** The rows that were selected when the dialog opened. Later changes to the list do not affect them. */
  readonly rows: readonly Row[];
  readonly onClose: (isComplete: boolean) => void;
}

const notFound = 404;

export function BulkDialog({ kind, action, rows, onClose }: BulkDialogProps) {
  const problems = useSignal<ReadonlyMap<Row, string>>(new Map());
  const finished = useSignal<ReadonlySet<Row>>(new Set());
  const phase = useSignal<'confirm' | 'running' | 'failed'>('confirm');
  const isAcknowledged = useSignal(!action.loss);
  const form = useRef<HTMLFormElement>(null);
  const { trial, work, nowMs } = useMemo(
    () => ({ trial: new AbortController(), work: new AbortController(), nowMs: Date.now() }),
    [],
  );
  const noteProblem = (row: Row, problem: string) => (problems.value = new Map(problems.value).set(row, problem));

  async function apply(row: Row, isTrial: boolean): Promise<void> {
    try {
      await make(changeOf(action, kind, row, nowMs), { isTrial, signal: (isTrial ? trial : work).signal });
    } catch (error) {
      const isAlreadyDeleted = !action.patch && error instanceof Failure && error.status === notFound;
      if (!isAlreadyDeleted) throw error;
    }
  }

  useEffect(() => {
    const onOutcome = (row: Row, problem: string) => problem && !trial.signal.aborted && noteProblem(row, problem);
    void runEach(rows, (row) => apply(row, true), onOutcome, trial.signal);
    return () => {
      trial.abort();
      work.abort();
    };
  }, []);

  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    trial.abort();
    problems.value = new Map();
    phase.value = 'running';
    const onOutcome = (row: Row, problem: string) => {
      if (problem) noteProblem(row, problem);
      else finished.value = new Set(finished.value).add(row);
    };
    const remaining = rows.filter((row) => !finished.value.has(row));
    await runEach(remaining, (row) => apply(row, false), onOutcome, work.signal);
    if (work.signal.aborted) return;
    if (finished.value.size === rows.length) closeDialog(form.current!);
    else phase.value = 'failed';
  }

  function close(): void {
    work.abort();
    const count = finished.value.size;
    const isComplete = count === rows.length;
    const summary = `${action.done} ${isComplete ? '' : `${count} of `}${countOf(rows.length, kind.kind)}.`;
    const wasStopped = phase.value === 'running' && !isComplete;
    if (phase.value !== 'confirm')
      notice.value = wasStopped ? `${summary} Requests already sent may still complete.` : summary;
    onClose(isComplete);
  }

  const failedFirst = rows.toSorted((a, b) => Number(problems.value.has(b)) - Number(problems.value.has(a)));
  return (
    <Dialog title={`${action.title} ${countOf(rows.length, kind.kind)}`} onClose={close}>
      <form ref={form} onSubmit={submit}>
        <p>{action.description}</p>
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
        <ul class="fates named" tabIndex={0} aria-label="Selected objects">
          {failedFirst.map((row) => (
            <li key={row.key}>
              <span>
                {row.name} <span class="muted">{row.namespace}</span>
              </span>
              {finished.value.has(row) && <span class="good">{action.done}</span>}
              {problems.value.has(row) && <span class="bad">{problems.value.get(row)}</span>}
            </li>
          ))}
        </ul>
        {action.loss && phase.value === 'confirm' && (
          <section class="conflicts">
            <p>{action.loss}</p>
            <Checkbox isChecked={isAcknowledged.value} onChange={(is) => (isAcknowledged.value = is)}>
              I understand that this data cannot be restored from the dashboard
            </Checkbox>
          </section>
        )}
        {phase.value === 'running' && (
          <p role="status">
            <progress aria-label="Progress" max={rows.length} value={finished.value.size} /> {finished.value.size} of{' '}
            {rows.length} done.
          </p>
        )}
        <p class="problem" role="alert">
          {problems.value.size > 0 &&
            `${phase.value === 'confirm' ? 'The dry run' : 'The action'} failed for ${problems.value.size} of ${countOf(rows.length, 'object')}.`}
        </p>
        <div class="buttons">
          <button type="button" onClick={(event) => closeDialog(event.currentTarget)}>
            {{ confirm: 'Cancel', running: 'Stop', failed: 'Close' }[phase.value]}
          </button>
          <button
            type="submit"
            class={action.patch ? 'primary' : 'danger'}
            disabled={phase.value === 'running' || !isAcknowledged.value}
          >
            {phase.value === 'failed' ? 'Retry failed' : action.title}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

import { type Change, type ChangeOptions, make } from '../api/change.ts';
import { Question, type QuestionProps } from './question.tsx';

interface ConfirmationProps extends Omit<QuestionProps, 'attempt' | 'about'> {
  /** The changes to send, in order. An empty list disables the confirmation button. */
  readonly changes: readonly Change[];
}

/** A confirmation dialog for a fixed list of changes. */
export function Confirmation({ changes, ...question }: ConfirmationProps) {
  const attempt = async (options: ChangeOptions) => {
    const answers = [];
    for (const change of changes) answers.push(await make(change, options));
    return answers;
  };
  return <Question {...question} attempt={changes.length > 0 ? attempt : undefined} about={JSON.stringify(changes)} />;
}

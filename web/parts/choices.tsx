import { useId } from 'preact/hooks';

interface ChoicesProps<T> {
  readonly label: string;
  readonly choices: readonly { readonly value: T; readonly text: string; readonly hint: string }[];
  readonly chosen: T | undefined;
  readonly onChoose: (value: T) => void;
}

/** A group of radio buttons. */
export function Choices<T>({ label, choices, chosen, onChoose }: ChoicesProps<T>) {
  const name = useId();
  if (choices.length === 0) return null;
  return (
    <fieldset class="choices" aria-label={label}>
      {choices.map(({ value, text, hint }) => (
        <label key={text} class="choice">
          <input type="radio" name={name} checked={value === chosen} onChange={() => onChoose(value)} />
          <span>
            {text} <span class="muted">{hint}</span>
          </span>
        </label>
      ))}
    </fieldset>
  );
}

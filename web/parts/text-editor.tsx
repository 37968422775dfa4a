import { useRef } from 'preact/hooks';
import type { Problem } from '../edit/yaml.ts';
import { Suggestions, useSuggestions } from './suggestions.tsx';

interface TextEditorProps {
  readonly label: string;
  readonly text: string;
  readonly problems: readonly Problem[];
  /** Undefined makes the editor read-only. */
  readonly onChange: ((text: string) => void) | undefined;
  /** The minimum height, in lines. */
  readonly minLines?: number;
}

/**
 * A YAML editor that grows with its content and suggests field names. It lists the problems above the text, and marks
 * their line numbers.
 */
export function TextEditor({ label, text, problems, onChange, minLines = 1 }: TextEditorProps) {
  const field = useRef<HTMLTextAreaElement>(null);
  const count = Math.max(minLines, text.split('\n').length);
  const suggestions = useSuggestions();
  const wrong = new Set(problems.map(({ line }) => line));

  function show(line: number): void {
    const starts = text.split('\n').slice(0, line);
    const end = starts.join('\n').length;
    field.current!.focus();
    field.current!.setSelectionRange(end - starts.at(-1)!.length, end);
  }

  /** Passes keys to the suggestions first. Otherwise Enter keeps the indentation of the current line. */
  function onKeyDown(event: KeyboardEvent): void {
    if (onChange && suggestions.onKey(event, field.current!)) {
      event.preventDefault();
      return;
    }
    if (event.key !== 'Enter' || event.isComposing || event.ctrlKey || event.metaKey || !onChange) return;
    const { value, selectionStart } = field.current!;
    const margin = /^ *(?:- )?/.exec(value.slice(value.lastIndexOf('\n', selectionStart - 1) + 1, selectionStart))![0];
    if (margin === '') return;
    event.preventDefault();
    // execCommand is the only way to edit the text that keeps the browser's undo history.
    document.execCommand('insertText', false, `\n${margin.replace('-', ' ')}`);
  }

  return (
    <>
      {problems.length > 0 && (
        <ul class="problems" role="alert">
          {problems.map(({ line, text }) => (
            <li key={`${line}/${text}`}>
              <button type="button" onClick={() => show(line)}>
                Line {line}
              </button>{' '}
              {text}
            </li>
          ))}
        </ul>
      )}
      <div class="editor">
        <div class="lines" aria-hidden="true">
          {Array.from({ length: count }, (_, index) => (
            <span key={index} class={wrong.has(index + 1) ? 'wrong' : ''}>
              {index + 1}
            </span>
          ))}
        </div>
        <div class="text">
          <textarea
            ref={field}
            aria-label={label}
            aria-autocomplete="list"
            aria-controls={suggestions.active && suggestions.id}
            aria-activedescendant={suggestions.active}
            readOnly={!onChange}
            spellcheck={false}
            autocapitalize="off"
            value={text}
            rows={count}
            onInput={(event) => {
              onChange?.(event.currentTarget.value);
              void suggestions.look(event.currentTarget);
            }}
            onBlur={suggestions.close}
            onKeyDown={onKeyDown}
          />
          <Suggestions from={suggestions} onTake={(name) => suggestions.take(field.current!, name)} />
        </div>
      </div>
    </>
  );
}

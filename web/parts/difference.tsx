import { useMemo } from 'preact/hooks';
import { diffLines } from '../edit/diff-lines.ts';
import { useYaml } from './use-yaml.ts';

interface DifferenceProps {
  readonly before: unknown;
  readonly after: unknown;
  /** The text to show if there is no difference. */
  readonly none: string;
}

const signs = { same: ' ', added: '+', removed: '−', gap: '⋯' } as const;
const tags = { same: 'span', added: 'ins', removed: 'del', gap: 'span' } as const;

/** Shows a line diff of two values as YAML. */
export function Difference({ before, after, none }: DifferenceProps) {
  const yaml = useYaml();
  const lines = useMemo(
    () => yaml && diffLines(yaml.writeYaml(before), yaml.writeYaml(after)),
    [yaml, JSON.stringify([before, after])],
  );
  if (!lines) return null;
  if (lines.length === 0) return <p class="muted">{none}</p>;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reached by the keyboard
    <section class="difference" tabIndex={0} aria-label="Diff">
      {lines.map(({ type, text }, index) => {
        const Tag = tags[type];
        return (
          <Tag key={index} class={type}>
            {signs[type]} {text}
          </Tag>
        );
      })}
    </section>
  );
}

/** Renders only the visible lines of a log. It follows new lines until the user scrolls up. */
import { type Signal, useSignal } from '@preact/signals';
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { pieces } from './find.ts';
import { lineLayout } from './layout.ts';
import type { LogLine } from './line.ts';

/** The line height and the padding must match the style sheet. */
const linePx = 18;
const paddingPx = 12;
const spareLines = 20;

export interface LogLinesProps {
  readonly lines: readonly LogLine[];
  /** Incremented when {@link lines} changes, because that array is modified in place. */
  readonly changes: number;
  /** The number of the first line. It increases as old lines are dropped. */
  readonly firstNumber: number;
  readonly wraps: boolean;
  readonly withTimes: boolean;
  /** Returns the prefix that names a line's source, or an empty string if none is needed. */
  readonly nameOf: (line: LogLine) => string;
  readonly find: string;
  /** The number of the line to scroll to and highlight. */
  readonly marked: number | undefined;
  readonly isFollowing: Signal<boolean>;
}

export function LogLines(props: LogLinesProps) {
  const { lines, changes, firstNumber, wraps, withTimes, nameOf, find, marked, isFollowing } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const view = useSignal({ top: 0, height: 600, columns: 100 });
  const before = useRef({ top: 0, firstNumber });
  const { columns, height, top } = view.value;

  const layout = useMemo(() => {
    const lengths = lines.map((line) => headOf(line, withTimes, nameOf).length + line.text.length);
    return lineLayout(lengths, wraps ? columns : undefined, linePx);
  }, [lines, changes, wraps, withTimes, nameOf, columns]);

  useEffect(() => {
    const element = scroller.current!;
    const context = document.createElement('canvas').getContext('2d')!;
    context.font = getComputedStyle(element).font;
    const characterPx = context.measureText('0').width;
    const observer = new ResizeObserver(() => {
      const { clientWidth, clientHeight } = element;
      const columns = Math.max(10, Math.floor((clientWidth - 2 * paddingPx) / characterPx));
      view.value = { ...view.value, height: clientHeight, columns };
    });
    observer.observe(element);
    return () => observer.disconnect();
  }, []);

  useLayoutEffect(() => {
    const element = scroller.current!;
    // Check for an upward scroll here, because its event fires later and new lines may arrive in every frame.
    if (element.scrollTop < before.current.top) onScroll(element);
    const gone = firstNumber - before.current.firstNumber;
    // Scroll to the end while following. Otherwise keep the visible lines in place when older lines are dropped.
    if (isFollowing.value) element.scrollTop = element.scrollHeight;
    else if (gone > 0) element.scrollTop -= gone * linePx;
    before.current = { top: element.scrollTop, firstNumber };
  }, [layout, isFollowing.value, height]);

  useLayoutEffect(() => {
    if (marked === undefined) return;
    scroller.current!.scrollTop = layout.topOf(marked - firstNumber) - height / 2;
  }, [marked]);

  function onScroll({ scrollTop, scrollHeight, clientHeight }: HTMLElement): void {
    if (scrollTop < before.current.top) isFollowing.value = false;
    if (scrollTop + clientHeight >= scrollHeight - 2) isFollowing.value = true;
    before.current.top = scrollTop;
    view.value = { ...view.value, top: scrollTop };
  }

  const shownTop = isFollowing.value ? Math.max(0, layout.heightPx - height) : top;
  const from = Math.max(0, layout.lineAt(shownTop) - spareLines);
  const until = Math.min(lines.length, layout.lineAt(shownTop + height) + 1 + spareLines);
  return (
    <div
      class={wraps ? 'log wraps' : 'log'}
      ref={scroller}
      onScroll={(event) => onScroll(event.currentTarget)}
      role="log"
      aria-live="off"
      aria-label="Log"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reached by the keyboard
      tabIndex={0}
    >
      <div style={{ height: `${layout.heightPx}px` }}>
        <div style={{ paddingTop: `${layout.topOf(from)}px` }}>
          {lines.slice(from, until).map((line, index) => {
            const number = firstNumber + from + index;
            return (
              <Line
                key={number}
                line={line}
                withTimes={withTimes}
                name={nameOf(line)}
                find={find}
                isMarked={number === marked}
              />
            );
          })}
        </div>
      </div>
    </div>
  );
}

interface LineProps {
  readonly line: LogLine;
  readonly withTimes: boolean;
  readonly name: string;
  readonly find: string;
  readonly isMarked: boolean;
}

function Line({ line, withTimes, name, find, isMarked }: LineProps) {
  if (line.isNote) return <p class="note">{line.text}</p>;
  return (
    <p class={isMarked ? 'marked' : ''}>
      {withTimes && <span class="muted">{timeText(line)} </span>}
      {name && (
        <span
          class={`origin origin-${colourOf(line.origin.pod)}`}
          title={`${line.origin.container} of ${line.origin.pod}`}
        >
          {name}{' '}
        </span>
      )}
      {pieces(line.text, line.styles, find).map(({ text, className, isHit }, index) => {
        const Tag = isHit ? 'mark' : 'span';
        return isHit || className ? (
          <Tag key={index} class={className}>
            {text}
          </Tag>
        ) : (
          text
        );
      })}
    </p>
  );
}

/** Returns the prefix that is rendered before a line's text. */
export function headOf(line: LogLine, withTimes: boolean, nameOf: LogLinesProps['nameOf']): string {
  const name = nameOf(line);
  return `${withTimes ? `${timeText(line)} ` : ''}${name && `${name} `}`;
}

/** Truncates the timestamp to milliseconds. */
const timeText = ({ stamp }: LogLine) => stamp.replace(/(\.\d{3})\d+/, '$1');

const colours = 8;

/** Derives the color from the pod's name, so that it is always the same. */
function colourOf(pod: string): number {
  let hash = 0;
  for (const character of pod) hash = (hash * 31 + character.charCodeAt(0)) >>> 0;
  return hash % colours;
}

/** The leader history of the last hours: a lane for each master, and a list of the latest changes. */
import type { ControlPlane } from '../api/control-plane.ts';
import { describeChanges, type Stretch, timelineOf } from './timeline.ts';

const maxChanges = 8;

export function Leaders({ found }: { found: ControlPlane }) {
  const { leaders, masters } = found;
  const { lanes, gaps, fromMs, untilMs } = timelineOf(
    found,
    masters.map(({ name }) => name),
  );
  const changes = describeChanges(leaders, maxChanges);
  return (
    <section class="card leaders">
      <h2>Leader history</h2>
      {/* Hidden from screen readers, which get the latest changes from the list below. */}
      <div class="lanes" aria-hidden="true">
        {lanes.map(({ name, stretches }) => (
          <Lane key={name} name={name} stretches={stretches} />
        ))}
        {gaps.length > 0 && <Lane name="no leader" stretches={gaps} isGap />}
        <span />
        <div class="axis">
          <span>{timeOf(fromMs)}</span>
          <span>{timeOf((fromMs + untilMs) / 2)}</span>
          <span>now</span>
        </div>
      </div>
      <ol class="changes">
        {changes.map(({ atMs, term, text }) => (
          <li key={term}>
            <time class="muted" dateTime={new Date(atMs).toISOString()}>
              {momentOf(atMs, untilMs)}
            </time>{' '}
            {text} <span class="muted">(term {term})</span>
          </li>
        ))}
      </ol>
      <p class="muted">The history starts at {momentOf(leaders.sinceMs, untilMs)}.</p>
    </section>
  );
}

interface LaneProps {
  readonly name: string;
  readonly stretches: readonly Stretch[];
  readonly isGap?: boolean;
}

function Lane({ name, stretches, isGap = false }: LaneProps) {
  return (
    <>
      <span class="muted">{name}</span>
      <div class={isGap ? 'lane gaps' : 'lane'}>
        {stretches.map(({ from, width }) => (
          <span key={from} class="stretch" style={{ left: `${from * 100}%`, width: `${width * 100}%` }} />
        ))}
      </div>
    </>
  );
}

const timeOf = (ms: number) => new Date(ms).toLocaleTimeString('en-GB');

/** Formats a time, with the date unless it is today. */
function momentOf(ms: number, nowMs: number): string {
  const day = (one: number) => new Date(one).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' });
  return day(ms) === day(nowMs) ? timeOf(ms) : `${day(ms)}, ${timeOf(ms)}`;
}

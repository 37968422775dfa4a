import type { Room } from '../api/cluster.ts';

export interface RoomBarProps {
  readonly label: string;
  readonly room: Room;
  readonly format: (amount: number) => string;
  readonly unit?: string;
  /** Also shows the requested, used and remaining amounts as text. */
  readonly isWhole?: boolean;
}

/** Shows a resource's requests and usage as two nested bars, with a summary as text. */
export function RoomBar({ label, room, format, unit = '', isWhole = false }: RoomBarProps) {
  const { of, requested, used } = room;
  const share = (amount = 0) => `${of > 0 ? Math.min(100, (100 * amount) / of) : 0}%`;
  const taken = requested ?? used;
  const parts = [
    requested !== undefined && `${format(requested)} requested`,
    used !== undefined && `${format(used)} used`,
    requested !== undefined && `${format(Math.max(0, of - requested))} free`,
  ].filter((part) => part !== false);
  const total = `${format(of)} ${unit}`.trim();
  return (
    <span class="room">
      <span class="muted">{label}</span>
      <svg class={taken !== undefined && taken > 0.9 * of ? 'room-bar full' : 'room-bar'} aria-hidden="true">
        <rect class="requested" width={share(requested)} height="100%" />
        <rect class="used" width={share(used)} y="30%" height="40%" />
      </svg>
      <span>{taken === undefined ? total : `${format(taken)} of ${total}`}</span>
      {isWhole && parts.length > 0 && <span class="muted room-parts">{parts.join(' · ')}</span>}
    </span>
  );
}

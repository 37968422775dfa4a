import type { Signal } from '@preact/signals';

interface ContainerChoiceProps {
  readonly containers: readonly string[];
  /** The effective container, which is the default until the user chooses one. */
  readonly container: string;
  readonly chosen: Signal<string>;
  /** The containers that can be chosen. The others are listed but disabled. If absent, all can be chosen. */
  readonly usable?: readonly string[];
}

/** Selects one of a pod's containers. Renders nothing if there is only one. */
export function ContainerChoice({ containers, container, chosen, usable = containers }: ContainerChoiceProps) {
  if (containers.length < 2) return null;
  return (
    <select
      aria-label="Container"
      value={container}
      onChange={(event) => {
        chosen.value = event.currentTarget.value;
      }}
    >
      {containers.map((one) => (
        <option key={one} disabled={!usable.includes(one)}>
          {one}
        </option>
      ))}
    </select>
  );
}

/** A tab on an object's page, next to its overview. Each tab has a file in this directory and an entry in `all.ts`. */
import type { ComponentType } from 'preact';
import type { Target } from '../actions/action.ts';

export interface Tab {
  /** The tab's name in the URL. */
  readonly id: string;
  readonly title: string;
  /** Whether the tab applies to the object's current state, and the user is allowed to use it. */
  readonly isOffered: (target: Target) => boolean;
  /** Loads the tab's component on demand, when the tab is opened. */
  readonly load: () => Promise<ComponentType<TabProps>>;
}

export interface TabProps extends Target {
  /** A counter that increases when the object's watch reports a change. */
  readonly changes: number;
}

/** An action on an object's page. Each action is defined in this directory and has an entry in `all.ts`. */
import type { ComponentType } from 'preact';
import { type Kind, pathOf } from '../api/kinds.ts';
import type { KubernetesObject } from '../api/object.ts';

export interface Target {
  readonly kind: Kind;
  readonly object: KubernetesObject;
}

export interface Action {
  /** The label on the action's button and in the command palette. */
  readonly title: string;
  /** Whether the action applies to the object's current state, and the user is allowed to perform it. */
  readonly isOffered: (target: Target) => boolean;
  /** The action's dialog, which opens as soon as it is mounted. It calls `onClose` after it closes. */
  readonly Dialog: ComponentType<ActionProps>;
}

export interface ActionProps extends Target {
  readonly onClose: () => void;
}

export function pathOfTarget({ kind, object }: Target, subresource = ''): string {
  const { namespace, name } = object.metadata;
  return `${pathOf(kind, namespace, name)}${subresource && `/${subresource}`}`;
}

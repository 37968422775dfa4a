/** How cells show absent values, labels and containers. */
import type { Container } from '../generated/types/core-v1.ts';
import type { LabelSelector } from '../generated/types/meta-v1.ts';
import { formatLabelSelector, fromLabelSelector } from '../meta/label-selector.ts';

export const none = '<none>';
export const unknown = '<unknown>';
export const unset = '<unset>';

/** Joins the items with commas, or returns `<none>` if there are none. */
export function joined(items: readonly string[] | undefined): string {
  return items && items.length > 0 ? items.join(',') : none;
}

/** Formats labels as a sorted list, such as `a=b,c=d`, or as `<none>`. */
export function formatLabels(labels: Readonly<Record<string, string>> | undefined): string {
  return joined(
    Object.entries(labels ?? {})
      .map(([key, value]) => `${key}=${value}`)
      .sort(),
  );
}

export function formatSelector(selector: LabelSelector | undefined): string {
  return formatLabelSelector(fromLabelSelector(selector) ?? []) || none;
}

export function containerNames(containers: readonly Container[] | undefined): string {
  return (containers ?? []).map((container) => container.name).join(',');
}

export function containerImages(containers: readonly Container[] | undefined): string {
  return (containers ?? []).map((container) => container.image ?? '').join(',');
}

export function count(object: object | undefined): number {
  return Object.keys(object ?? {}).length;
}

/** Formats an optional boolean as `True`, `False` or `<unset>`. */
export function printedBoolean(value: boolean | undefined): string {
  return value === undefined ? unset : value ? 'True' : 'False';
}

/**
 * Plans ControllerRevisions, which record the pod templates of a DaemonSet or StatefulSet. The desired template always
 * has the highest revision number, so a rollback only renumbers the old revision. `kubectl rollout undo` applies `data`
 * as a patch. Pure.
 */
import { canonicalJson } from '../../api/canonical-json.ts';
import type { ControllerRevision } from '../../api/generated/types/apps-v1.ts';
import type { PodTemplateSpec } from '../../api/generated/types/core-v1.ts';
import type { LabelSelector } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { isEqualTemplate, templateHash } from './template-hash.ts';

export const revisionHashLabel = 'controller-revision-hash';
/** The maximum length of the name prefix, which leaves space for a dash and the hash. */
const maxPrefixLength = 223;

export interface Revisioned extends TypedObject {
  readonly spec?:
    | {
        readonly selector: LabelSelector;
        readonly template: PodTemplateSpec;
        readonly revisionHistoryLimit?: number | undefined;
      }
    | undefined;
  readonly status?: { readonly collisionCount?: number | undefined } | undefined;
}

export interface RevisionPlan {
  /** The revision of the desired template. */
  readonly present: ControllerRevision;
  /** The write that `present` needs, if any. */
  readonly write: 'create' | 'update' | undefined;
}

/**
 * Builds a revision's `data`, with sorted keys: a stock API server stores and compares the raw bytes, as does kubectl
 * when it looks for the current revision.
 */
function dataOf(template: PodTemplateSpec): Record<string, unknown> {
  return JSON.parse(canonicalJson({ spec: { template: { ...template, $patch: 'replace' } } }));
}

export function templateOf({ data }: ControllerRevision): PodTemplateSpec {
  const { $patch: _, ...template } = (data as { spec: { template: Record<string, unknown> } }).spec.template;
  return template;
}

/** Whether `data` holds a pod template. Other clients may store anything there. */
function isOfTemplate({ data }: ControllerRevision): boolean {
  return (data as { spec?: { template?: unknown } } | undefined)?.spec?.template !== undefined;
}

export function hashOf(revision: ControllerRevision): string {
  return revision.metadata?.labels?.[revisionHashLabel] ?? revision.metadata?.name ?? '';
}

export function isSameRevision(a: ControllerRevision, b: ControllerRevision): boolean {
  if (canonicalJson(a.data) === canonicalJson(b.data)) return true;
  return isOfTemplate(a) && isOfTemplate(b) && isEqualTemplate(templateOf(a), templateOf(b));
}

export function planRevision(owner: Revisioned, revisions: readonly ControllerRevision[]): RevisionPlan {
  const template = owner.spec!.template;
  const wanted = newRevision(owner, template);
  const newest = (some: readonly ControllerRevision[]) => Math.max(0, ...some.map(({ revision }) => revision));
  const equal = revisions.filter((revision) => isSameRevision(revision, wanted));
  const next = newest(revisions.filter((revision) => !equal.includes(revision))) + 1;
  const present = equal.find(({ revision }) => revision === newest(equal));
  if (!present) return { present: { ...wanted, revision: next }, write: 'create' };
  if (present.revision >= next) return { present, write: undefined };
  return { present: { ...present, revision: next }, write: 'update' };
}

function newRevision(owner: Revisioned, template: PodTemplateSpec): ControllerRevision {
  const hash = templateHash(template, owner.status?.collisionCount ?? 0);
  const { name = '', namespace, annotations } = owner.metadata ?? {};
  return {
    apiVersion: 'apps/v1',
    kind: 'ControllerRevision',
    metadata: {
      name: `${name.slice(0, maxPrefixLength)}-${hash}`,
      namespace,
      labels: { ...template.metadata?.labels, [revisionHashLabel]: hash },
      annotations,
    },
    data: dataOf(template),
    revision: 0,
  };
}

/** Returns the oldest unused revisions beyond `revisionHistoryLimit`. */
export function expiredRevisions(
  owner: Revisioned,
  revisions: readonly ControllerRevision[],
  isLive: (revision: ControllerRevision) => boolean,
): ControllerRevision[] {
  const limit = owner.spec?.revisionHistoryLimit ?? 10;
  const idle = revisions.filter((revision) => !isLive(revision)).sort((a, b) => a.revision - b.revision);
  return limit < 0 ? [] : idle.slice(0, Math.max(0, idle.length - limit));
}

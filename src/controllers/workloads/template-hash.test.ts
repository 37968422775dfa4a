import { describe, expect, test } from 'vitest';
import type { PodTemplateSpec } from '../../api/generated/types/core-v1.ts';
import { planRevision } from './revisions.ts';
import { isSameTemplate } from './template-hash.ts';

const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const template = (spec: object, labels: Record<string, string> = { app: 'a' }): PodTemplateSpec => ({
  metadata: { labels },
  spec: {
    containers: [{ name: 'a', image: 'a:1' }],
    volumes: [{ name: 'scratch', ephemeral: { volumeClaimTemplate: { spec } } }],
  },
});
const early = template(claim);
const complete = template({ ...claim, volumeMode: 'Filesystem' });

describe('a template stored before a default was introduced', () => {
  test('equals a template that has the default', () => {
    expect(isSameTemplate(early, complete)).toBe(true);
    expect(isSameTemplate(complete, early)).toBe(true);
  });

  test('differs from a template with other or additional values', () => {
    const others = [
      template({ ...claim, volumeMode: 'Block' }),
      template({ ...claim, storageClassName: 'fast' }),
      template(claim, { app: 'a', tier: 'b' }),
      template({ ...claim, accessModes: ['ReadWriteOnce', 'ReadOnlyMany'] }),
    ];
    for (const other of others) {
      expect(isSameTemplate(early, other)).toBe(false);
      expect(isSameTemplate(other, early)).toBe(false);
    }
  });

  test('keeps its revision', () => {
    const owner = (template: PodTemplateSpec) => ({
      metadata: { name: 'web', namespace: 'default' },
      spec: { selector: { matchLabels: { app: 'a' } }, template },
    });
    const { present } = planRevision(owner(early), []);
    expect(planRevision(owner(complete), [present])).toEqual({ present, write: undefined });
    expect(planRevision(owner(template({ ...claim, volumeMode: 'Block' })), [present]).write).toBe('create');
    // A revision with unrelated data from another client does not match.
    expect(planRevision(owner(complete), [{ ...present, data: { other: 1 } }]).write).toBe('create');
  });
});

import { expect, test } from 'vitest';
import { type Item, marks } from '../model.ts';
import { claim, copiedEarlier, findingsOf, item, mounting, plan } from '../testing/clusters.ts';
import { digestOf } from './changes.ts';

const id = 'deployments.apps/shop/web';
const web = (image: string, replicas = 2, more = {}) =>
  item(id, { spec: { replicas, ...more, template: { spec: { containers: [{ image }] } } } });

function changesSince(original: Item, now: Item[], hasDigest: boolean): string {
  const { copies, record } = plan([original]);
  const copy = copies[0]!;
  const spec = { ...(copy.object.spec as object), aDefault: true };
  const target = [item(id, { spec, metadata: copiedEarlier(hasDigest ? { [marks.digest]: digestOf(copy) } : {}) })];
  return findingsOf(plan(now, { target, record }));
}

test.each([true, false])(
  'reports an original that was changed or deleted, but not one that was scaled to zero (the copy has a digest: %s)',
  (digest) => {
    expect(changesSince(web('v1'), [web('v2', 0)], digest)).toMatch(/differ from their earlier copies.*shop\/web/);
    expect(changesSince(web('v1'), [], digest)).toMatch(/no longer has them.*shop\/web/);
    expect(changesSince(web('v1'), [web('v1', 0)], digest)).toBe('');
  },
);

test('a field that was removed from the original is reported', () => {
  expect(changesSince(web('v1', 2, { paused: true }), [web('v1')], true)).toContain('differ');
});

test('a copied volume is planned for comparison with its original if no pod writes to it, and is reported as stale otherwise', () => {
  const claimId = 'persistentvolumeclaims/shop/data';
  const target = [item(claimId, { metadata: copiedEarlier({ [marks.data]: 'done' }) })];
  const running = [...claim('data'), item('pods/shop/app', { spec: mounting(['data']) })];
  expect(plan(claim('data'), { target })).toMatchObject({
    stale: [],
    rechecks: [{ volumes: [{ claim: { id: claimId } }] }],
  });
  expect(plan(running, { target })).toMatchObject({ stale: [claimId], rechecks: [] });
  expect(findingsOf(plan(running, { target, overwrite: ['shop/data'] }))).toContain('blocker: Volumes are in use');
  expect(findingsOf(plan(running, { target, overwrite: ['data'] }))).toContain('blocker: --overwrite-volume');
  expect(findingsOf(plan(running, { checkVolumes: true }))).not.toContain('blocker');
});

test('a ConfigMap that has changed in the source is reported once', () => {
  const settings = 'configmaps/shop/settings';
  const target = [item(settings, { data: { a: 'old' }, metadata: copiedEarlier({}) })];
  const findings = findingsOf(plan([item(settings, { data: { a: 'new' } })], { target }));
  expect(findings.match(/differ from their earlier copies/g)).toHaveLength(1);
});

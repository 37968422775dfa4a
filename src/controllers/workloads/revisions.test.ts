import { expect, test } from 'vitest';
import { planRevision } from './revisions.ts';

test("serializes a revision's template with sorted keys, as Kubernetes does", () => {
  const template = { spec: { containers: [{ name: 'c', image: 'i' }] }, metadata: { labels: { app: 'a' } } };
  const { present } = planRevision({ metadata: { name: 'd' }, spec: { selector: {}, template } }, []);
  expect(JSON.stringify(present.data)).toBe(
    '{"spec":{"template":{"$patch":"replace","metadata":{"labels":{"app":"a"}},"spec":{"containers":[{"image":"i","name":"c"}]}}}}',
  );
});

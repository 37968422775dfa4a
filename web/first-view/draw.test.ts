import { beforeAll, expect, test, vi } from 'vitest';
import type { Answers } from '../api/sent-along.ts';

// Effects are disabled, as in the build of the first view.
vi.mock('preact/hooks', async (original) => ({
  ...(await original<object>()),
  useEffect: () => undefined,
  useLayoutEffect: () => undefined,
}));

let drawing: typeof import('./draw.tsx');
beforeAll(async () => {
  vi.stubGlobal('matchMedia', () => ({ matches: false, addEventListener: () => undefined }));
  vi.stubGlobal('document', { hidden: true });
  drawing = await import('./draw.tsx');
});

const hostile = '<img src=x onerror="hurt()"></script><script>hurt()</script>';
const resource = (name: string, kind: string, scope: string) => {
  return { resource: name, responseKind: { kind }, scope, verbs: ['list'] };
};
const core = [resource('nodes', 'Node', 'Cluster'), resource('namespaces', 'Namespace', 'Cluster')];

function answerOf(path: string, user: string, mayList: readonly string[]): unknown {
  const room = { of: 1 };
  const node = { name: `node-of-${user}`, problem: hostile, isCordoned: false, cpu: room, memory: room, pods: room };
  const subject = { kind: 'Node', name: node.name };
  const problem = { kind: 'node-not-ready', severity: 'critical', subject, message: hostile, remedy: hostile };
  const answers: Record<string, unknown> = {
    '/ui/problems?namespace=': { problems: [problem] },
    '/ui/session': { user, groups: [], namespaces: ['own'], signedIn: true },
    '/api': { items: [{ versions: [{ version: 'v1', resources: core }] }] },
    '/apis': {},
    '/api/v1/namespaces': { items: [{ metadata: { name: `place-of-${user}` } }] },
    '/ui/glance?namespace=': { nodes: [node], nodeCount: 1, pods: [] },
  };
  const resourceRules = [{ verbs: ['list'], apiGroups: [''], resources: mayList }];
  return path.includes('selfsubjectrulesreviews') ? { status: { resourceRules } } : answers[path];
}

/** Renders the first view, or returns undefined if this user has none. */
function drawFor(user: string, mayList: readonly string[], address = 'https://host/ui/'): string | undefined {
  const answers: Record<string, unknown> = {};
  for (;;) {
    const questions = drawing.nextQuestions(address, answers as Answers);
    if (!questions) return undefined;
    if (questions.length === 0) return drawing.draw(address, answers).markup;
    for (const { key, path } of questions) answers[key] = answerOf(path, user, mayList);
  }
}

test("the first view shows the server's data with HTML escaped", () => {
  const markup = drawFor('anna', ['*'])!;
  expect(markup).toContain('<h2>Problems</h2>');
  expect(markup).toContain('&lt;img src=x onerror=&quot;hurt()&quot;&gt;&lt;/script&gt;');
  expect(markup).not.toMatch(/<img|<script/);
});

test("one user's data does not leak into the next user's view", () => {
  drawFor('anna', ['*']);
  const markup = drawFor('bert', ['namespaces'])!;
  expect(markup).toContain('place-of-bert');
  expect(markup).not.toContain('anna');
  expect(markup).not.toContain('href="/ui/list/nodes"');
});

test('there is no first view for users who cannot list namespaces, or for a list page', () => {
  expect(drawFor('carl', ['pods'])).toBeUndefined();
  expect(drawFor('anna', ['*'], 'https://host/ui/list/pods')).toBeUndefined();
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { applyPatch } from './apply-patch.ts';
import { parseManifests, placedIn, readManifests } from './read-manifests.ts';
import { parseTarget } from './target.ts';

describe('applyPatch', () => {
  const live = { spec: { replicas: 3, paused: true, extra: 'theirs', list: [{ name: 'a', defaulted: 1 }] } };

  it('returns no patch when the live object already matches, ignoring server defaults', () => {
    const wanted = { spec: { replicas: 3, list: [{ name: 'a' }] } };
    expect(applyPatch(wanted, wanted, live)).toBeUndefined();
  });

  it('patches only the fields that differ', () => {
    expect(applyPatch(undefined, { spec: { replicas: 5, paused: true } }, live)).toEqual({ spec: { replicas: 5 } });
  });

  it('removes fields that were dropped from the manifest, and keeps fields that others set', () => {
    const last = { spec: { replicas: 3, paused: true } };
    expect(applyPatch(last, { spec: { replicas: 3 } }, live)).toEqual({ spec: { paused: null } });
  });

  it('replaces a list as a whole', () => {
    const list = [{ name: 'a' }, { name: 'b' }];
    expect(applyPatch(undefined, { spec: { list } }, live)).toEqual({ spec: { list } });
  });

  it('does not remove a field that is already gone', () => {
    expect(applyPatch({ spec: { gone: 1 } }, { spec: {} }, live)).toBeUndefined();
  });
});

describe('parseManifests', () => {
  it('flattens typed lists, and parses YAML merge keys and octal numbers', () => {
    const list =
      'apiVersion: v1\nkind: ConfigMapList\nitems:\n- {apiVersion: v1, kind: ConfigMap, metadata: {name: l1}}';
    expect(parseManifests(list, 'f').map(({ kind, metadata }) => [kind, metadata.name])).toEqual([['ConfigMap', 'l1']]);
    const merged =
      'apiVersion: v1\nkind: A\nmetadata:\n  name: m\n  labels: &l {app: web}\n  annotations: {<<: *l}\nmode: 0400';
    expect(parseManifests(merged, 'f')[0]).toMatchObject({ metadata: { annotations: { app: 'web' } }, mode: 256 });
  });

  it('reads multiple documents, Lists and JSON, and skips empty documents', () => {
    const one = (name: string) => `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"${name}"}}`;
    const text = `---\n# nothing\n---\n${one('a')}\n---\napiVersion: v1\nkind: List\nitems: [${one('b')}, ${one('c')}]\n`;
    expect(parseManifests(text, 'f').map((object) => object.metadata.name)).toEqual(['a', 'b', 'c']);
  });

  it('rejects a missing field or a syntax error, and names the file', () => {
    expect(() => parseManifests('kind: Pod\nmetadata: { name: a }\n', 'x.yaml')).toThrow(
      'x.yaml: apiVersion is missing',
    );
    expect(() => parseManifests('a: [', 'x.yaml')).toThrow(/x\.yaml.*line 1/s);
    expect(() => parseManifests('just text', 'x.yaml')).toThrow('apiVersion is missing');
  });
});

describe('readManifests', () => {
  const folder = mkdtempSync(join(tmpdir(), 'manifests-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const file = (content: string | Buffer) => {
    const path = join(folder, 'x.yaml');
    writeFileSync(path, content);
    return path;
  };

  it('reads files with a BOM and CRLF, in UTF-8 and UTF-16', () => {
    const text = '\ufeffapiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: ä}\r\n';
    for (const content of [text, Buffer.from(text, 'utf16le')])
      expect(readManifests([file(content)])).toEqual([
        { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'ä' } },
      ]);
  });

  it('fails for a file without objects', () => {
    for (const content of ['', '---\n', '# later\n'])
      expect(() => readManifests([file(content)])).toThrow(/there is no object in .*x\.yaml/);
  });
});

it('placedIn sets the namespace, and removes it for a cluster-scoped object', () => {
  const role = {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: { name: 'a', namespace: 'b' },
  };
  expect(placedIn(undefined, role).metadata).toEqual({ name: 'a' });
  expect(placedIn('c', role).metadata).toEqual({ name: 'a', namespace: 'c' });
});

describe('parseTarget', () => {
  it('accepts both RESOURCE/NAME and RESOURCE NAME', () => {
    expect(parseTarget('deployment/hello', undefined)).toEqual({ resource: 'deployment', name: 'hello' });
    expect(parseTarget('pods', 'a')).toEqual({ resource: 'pods', name: 'a' });
    expect(() => parseTarget('pod/a', 'b')).toThrow('once');
  });
});

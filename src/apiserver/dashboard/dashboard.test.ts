import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { dataBlock } from './pages.ts';

let http: HttpHarness;
beforeAll(async () => {
  http = await startHttpHarness();
});
afterAll(() => http.stop());

/** The headers that a browser sets on requests from the dashboard's own page. */
const ownPage = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'empty' };
const accounts = '/api/v1/namespaces/default/serviceaccounts';

async function tokenOf(name: string): Promise<string> {
  await http.call('POST', accounts, { body: { metadata: { name } } });
  return (await http.call('POST', `${accounts}/${name}/token`, { body: { spec: {} } })).body.status.token;
}

const signIn = (body: object, headers: Record<string, string> = ownPage) =>
  http.call('POST', '/ui/session', { as: 'none', headers, body });

/** Signs in and returns the session cookie as `name=value`, the form in which a browser sends it back. */
async function cookieFor(body: object): Promise<string> {
  const { status, headers } = await signIn(body);
  expect(status).toBe(201);
  return headers['set-cookie']![0]!.split(';')[0]!;
}

const session = (cookie: string, headers: Record<string, string> = ownPage) =>
  http.call('GET', '/ui/session', { as: 'none', headers: { ...headers, cookie } });

test('serves the page without credentials, with a policy that forbids framing and external resources', async () => {
  const page = await http.call('GET', '/ui/list/pods?namespace=a', { as: 'none' });
  expect([page.status, page.text, page.headers['cache-control']]).toEqual([200, '<p>hello', 'no-cache, private']);
  expect(page.headers['content-security-policy']).toContain("default-src 'none'; script-src 'self'");
  expect(page.headers['content-security-policy']).toContain("frame-ancestors 'none'");
  const script = await http.call('GET', '/ui/assets/a-1.js', { as: 'none', headers: { 'accept-encoding': 'gzip' } });
  expect(script.headers).toMatchObject({
    'content-encoding': 'gzip',
    'cache-control': expect.stringContaining('immutable'),
  });
  expect((await http.call('GET', '/ui/assets/old.js', { as: 'none' })).status).toBe(404);
  expect((await http.call('GET', '/ui', { as: 'none' })).headers.location).toBe('/ui/');
  expect((await http.call('PUT', '/ui/x', { as: 'none' })).status).toBe(405);
});

test("navigating to the dashboard returns the user's pre-rendered view, which other origins cannot request", async () => {
  const cookie = await cookieFor({ token: await tokenOf('viewer') });
  const opened = { 'sec-fetch-site': 'none', 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };
  const open = (headers: object, path = '/ui/') => http.call('GET', path, { as: 'none', headers: { ...headers } });
  let page = await open({ ...opened, cookie });
  // A busy host may send the page without the pre-rendered view, so retry.
  while (page.text === '<p>hello') page = await open({ ...opened, cookie });
  const { text, headers } = page;
  expect(text).toContain('<body><h1>system:serviceaccount:default:viewer<script type="application/json"');
  expect(headers['cache-control']).toBe('no-store');
  expect(headers['content-security-policy']).toContain("script-src 'self' 'sha256-script'; style-src 'self' 'sha256-");
  const others = [
    opened,
    { cookie },
    { ...opened, cookie, 'sec-fetch-site': 'same-site' },
    { ...opened, cookie, 'sec-fetch-site': 'cross-site' },
    { ...opened, cookie, 'sec-fetch-dest': 'iframe' },
    { ...ownPage, cookie, 'sec-fetch-mode': 'cors' },
  ];
  for (const headers of others) expect((await open(headers)).text).toBe('<p>hello');
  // On a navigation, the cookie is accepted only for the dashboard's first page, `/ui/`.
  expect((await open({ ...opened, cookie }, '/ui/session')).status).toBe(401);
  expect((await open({ ...opened, cookie }, '/api/v1/pods')).body.message).toContain('User "system:anonymous"');
});

test('text in the embedded data cannot close its script element', () => {
  const hostile = '</script><script>hurt()</script><!--';
  const [, json] = /^<script type="application\/json" id="sent-along">([^<]*)<\/script>$/.exec(dataBlock({ hostile }))!;
  expect(JSON.parse(json!)).toEqual({ hostile });
});

test('signing in with a token sets an HttpOnly cookie, which the server no longer accepts after signing out', async () => {
  const token = await tokenOf('robot');
  const { headers } = await signIn({ token });
  expect(headers['set-cookie']![0]).toMatch(
    /^__Host-trimast-\w+=[\w-]+; Path=\/; Max-Age=43200; Secure; HttpOnly; SameSite=Strict$/,
  );
  expect(headers['set-cookie']![0]).not.toContain(token.split('.')[1]);
  const cookie = await cookieFor({ token });
  expect((await session(cookie)).body).toMatchObject({ user: 'system:serviceaccount:default:robot', signedIn: true });
  const pods = () => http.call('GET', '/api/v1/pods', { as: 'none', headers: { ...ownPage, cookie } });
  expect((await pods()).body.message).toContain('User "system:serviceaccount:default:robot" cannot list');
  const out = await http.call('DELETE', '/ui/session', { as: 'none', headers: { ...ownPage, cookie } });
  expect(out.headers['set-cookie']![0]).toContain('Max-Age=0');
  expect((await session(cookie)).status).toBe(401);
  expect((await pods()).body.message).toContain('User "system:anonymous"');
});

test('a session ends when its token becomes invalid', async () => {
  const cookie = await cookieFor({ token: await tokenOf('shortlived') });
  await http.call('DELETE', `${accounts}/shortlived`);
  expect((await session(cookie)).status).toBe(401);
});

test('a wrong token is refused with the reason', async () => {
  expect((await signIn({ token: 'nonsense' })).body).toMatchObject({
    code: 401,
    message: 'this token is not accepted: no authenticator recognizes the token',
  });
  expect((await signIn({})).status).toBe(400);
  expect((await signIn([])).status).toBe(400);
});

test('a sign-in code authenticates as the user who requested it, and works only once', async () => {
  const { code } = (await http.call('POST', '/ui/codes')).body;
  const tries = await Promise.all([1, 2, 3].map(() => signIn({ code })));
  expect(tries.map(({ status }) => status).sort()).toEqual([201, 401, 401]);
  const second = (await http.call('POST', '/ui/codes')).body.code;
  const cookie = await cookieFor({ code: second });
  expect((await session(cookie)).body).toMatchObject({ groups: expect.arrayContaining(['system:masters']) });
  expect((await http.call('GET', '/api/v1/nodes', { as: 'none', headers: { ...ownPage, cookie } })).status).toBe(200);
  expect((await http.call('POST', '/ui/codes', { as: 'none' })).status).toBe(401);
  const again = await http.call('POST', '/ui/codes', { as: 'none', headers: { ...ownPage, cookie } });
  expect(again.status).toBe(403);
  // A sign-in code is encrypted for a different purpose, so it is not a valid session cookie.
  expect((await session(cookie.replace(/=.*/, `=${second}`))).status).toBe(401);
});

test('a session ends when the token that requested its sign-in code becomes invalid', async () => {
  const headers = { authorization: `Bearer ${await tokenOf('caller')}` };
  const { code } = (await http.call('POST', '/ui/codes', { as: 'none', headers })).body;
  const cookie = await cookieFor({ code });
  expect((await session(cookie)).body.user).toBe('system:serviceaccount:default:caller');
  await http.call('DELETE', `${accounts}/caller`);
  expect((await session(cookie)).status).toBe(401);
});

test('ignores the cookie for other origins, other ports of the same host and navigations', async () => {
  const { code } = (await http.call('POST', '/ui/codes')).body;
  const cookie = await cookieFor({ code });
  const others = [
    {},
    { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'empty' },
    { 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'empty' },
    { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'document' },
  ];
  for (const headers of others) {
    const body = { metadata: { name: 'forged' } };
    const forged = await http.call('POST', accounts, { as: 'none', headers: { ...headers, cookie }, body });
    expect(forged.body.message).toContain('User "system:anonymous" cannot create');
    expect((await signIn({ token: 'x' }, headers)).status).toBe(403);
    expect((await http.call('DELETE', '/ui/session', { as: 'none', headers: { ...headers, cookie } })).status).toBe(
      403,
    );
  }
  expect((await session(cookie)).status).toBe(200);
});

test('the session lists the namespaces where the user has a RoleBinding, even if the user may not list namespaces', async () => {
  const token = await tokenOf('visitor');
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' };
  const subjects = [{ kind: 'ServiceAccount', name: 'visitor', namespace: 'default' }];
  const bindings = '/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings';
  await http.call('POST', bindings, { body: { metadata: { name: 'visitor' }, roleRef, subjects } });
  const cookie = await cookieFor({ token });
  await expect.poll(async () => (await session(cookie)).body.namespaces).toEqual(['default']);
});

/** Resolves to `open`, or to the server's error. */
function openSocket(path: string, headers: Record<string, string>): Promise<string> {
  const socket = new WebSocket(`wss://127.0.0.1:${http.server.port}${path}`, {
    ...(http.tlsOf('none') as object),
    headers,
  });
  return new Promise((resolve) => {
    socket.once('open', () => {
      socket.terminate();
      resolve('open');
    });
    socket.once('error', ({ message }) => resolve(message));
  });
}

test("accepts the cookie on a WebSocket only if the WebSocket comes from the dashboard's origin", async () => {
  const { code } = (await http.call('POST', '/ui/codes')).body;
  const cookie = await cookieFor({ code });
  const host = `127.0.0.1:${http.server.port}`;
  const watch = '/api/v1/namespaces?watch=true';
  const own = [
    { origin: `https://${host}` },
    { origin: `https://${host}`, 'sec-fetch-site': 'same-origin', 'sec-fetch-mode': 'websocket' },
  ];
  for (const headers of own) expect(await openSocket(watch, { ...headers, cookie })).toBe('open');
  const foreign: Record<string, string>[] = [
    {},
    { origin: 'null' },
    { origin: 'https://example.com' },
    { origin: 'https://127.0.0.1' },
    { origin: `http://${host}` },
    { origin: `https://${host}.example.com` },
    { origin: `https://${host}`, 'sec-fetch-site': 'cross-site' },
    { origin: 'https://127.0.0.1:1', 'sec-fetch-site': 'same-site' },
  ];
  for (const headers of foreign)
    expect(await openSocket(watch, { ...headers, cookie }), JSON.stringify(headers)).toContain('403');
  // An upgrade to another protocol is accepted neither as a WebSocket nor as a fetch from the page.
  const posed = { ...ownPage, cookie, connection: 'upgrade', upgrade: 'spdy/3.1' };
  const pods = '/api/v1/namespaces/default/pods/none/exec?command=ls';
  expect((await http.call('GET', pods, { as: 'none', headers: posed })).body.message).toContain(
    'User "system:anonymous"',
  );
});

test('ignores the cookie behind kubectl proxy, where pages served by pods share the origin', async () => {
  const cookie = await cookieFor({ code: (await http.call('POST', '/ui/codes')).body.code });
  const headers = { ...ownPage, cookie, 'x-forwarded-for': '127.0.0.1' };
  expect((await http.call('GET', '/ui/session', { as: 'eve', headers })).body).toMatchObject({ user: 'eve' });
  expect((await http.call('DELETE', '/ui/session', { as: 'eve', headers })).status).toBe(403);
  // A reverse proxy that has no credentials of its own does not disable the cookie.
  expect((await session(cookie, headers)).body).toMatchObject({ user: 'kubernetes-admin' });
});

test('API responses are sandboxed, so a browser runs no script in them', async () => {
  const { headers } = await http.call('GET', '/version', { headers: { 'sec-fetch-dest': 'document' } });
  expect(headers['content-security-policy']).toMatch(/^sandbox/);
});

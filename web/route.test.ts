import { expect, test } from 'vitest';
import { formatRoute, parseRoute } from './route.ts';

test.each([
  '/ui/',
  '/ui/?namespace=shop',
  '/ui/cluster',
  '/ui/cluster?namespace=shop',
  '/ui/list/pods',
  '/ui/list/deployments.apps?namespace=shop&find=we+b&labels=app%3Dx%2Ctier%21%3Ddb&sort=-Age',
  '/ui/object/deployments.apps/shop/web',
  '/ui/object/deployments.apps/shop/web?tab=yaml',
  '/ui/object/pods/shop/web-1?tab=logs&previous=yes&find=a+b',
  '/ui/object/clusterroles.rbac.authorization.k8s.io/system%3Anode',
])('the URL %s is unchanged after parsing and formatting', (address) => {
  expect(formatRoute(parseRoute(address))).toBe(address);
});

test('an unknown URL leads to the overview', () => {
  for (const address of ['/ui/nothing', '/ui/object/pods', '/ui/list', '/ui/%zz'])
    expect(parseRoute(address).page).toBe('overview');
});

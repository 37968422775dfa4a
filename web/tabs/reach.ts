import type { Tab } from './tab.ts';

export const reach: Tab = {
  id: 'reach',
  title: 'Connectivity',
  isOffered: ({ kind }) => kind.id === 'services',
  load: async () => (await import('../reach/reach-page.tsx')).ReachPage,
};

import { drafts } from '../drafts/drafts.ts';
import { formatRoute, type ObjectRoute } from '../route.ts';
import { tabs } from '../tabs/all.ts';
import type { Tab, TabProps } from '../tabs/tab.ts';
import { Badge } from './badge.tsx';
import { Lazy } from './lazy.tsx';

/** The tabs of an object's page. They are links, so that they can be shared and opened in a new window. */
export function TabBar({ route, offered }: { route: ObjectRoute; offered: readonly Tab[] }) {
  const { tab: current, options: _, ...glance } = route;
  const hrefOf = (id: string) => formatRoute(id ? { ...glance, tab: id } : glance);
  return (
    <nav class="tabs" aria-label="Tabs">
      {[{ id: '', title: 'Overview' }, ...offered].map(({ id, title }) => (
        <a key={id} href={hrefOf(id)} aria-current={id === (current ?? '') ? 'page' : undefined}>
          {title}
          {drafts().get(hrefOf(id)) !== undefined && <Badge text="draft" />}
        </a>
      ))}
    </nav>
  );
}

export function TabContent({ id, ...props }: TabProps & { id: string }) {
  const tab = tabs.find((one) => one.id === id);
  return tab ? <Lazy load={tab.load} props={props} /> : <p class="empty">This tab does not exist.</p>;
}

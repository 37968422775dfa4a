/** The frame around the pages of a signed-in user, with the header, the menu of kinds and the command palette. */
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { maySeeControlPlane } from '../api/control-plane.ts';
import { kindById, kinds } from '../api/kinds.ts';
import { knowsRights, mayList } from '../api/rights.ts';
import { session, signOut } from '../api/session.ts';
import { drafts } from '../drafts/drafts.ts';
import { ListPage } from '../pages/list.tsx';
import { ObjectPage } from '../pages/object.tsx';
import { Overview } from '../pages/overview.tsx';
import { formatRoute, listOf, route } from '../route.ts';
import { countOf, plural, sectionsOf } from '../text/kind-names.ts';
import { CreateButton } from './create-button.tsx';
import { Lazy } from './lazy.tsx';
import { Logo } from './logo.tsx';
import { NamespaceChoice } from './namespace-choice.tsx';
import { Notice } from './notice.tsx';
import { openPalette, Palette } from './palette.tsx';

export function Shell() {
  const isMenuOpen = useSignal(false);
  const current = route.value;
  useEffect(() => {
    isMenuOpen.value = false;
    document.title = titleOf(current);
  }, [current]);
  // After navigation, move the focus to the new page's content for keyboard and screen reader users.
  const place = placeOf(current);
  const first = useRef(place);
  useEffect(() => {
    if (place !== first.current) document.getElementById('content')?.focus({ preventScroll: true });
    first.current = '';
  }, [place]);
  return (
    <div class="shell">
      <button type="button" class="skip" onClick={() => document.getElementById('content')?.focus()}>
        Skip to content
      </button>
      <header>
        <button
          type="button"
          class="menu-button"
          aria-expanded={isMenuOpen}
          aria-controls="menu"
          onClick={() => {
            isMenuOpen.value = !isMenuOpen.value;
          }}
        >
          Menu
        </button>
        <a class="home" href="/ui/">
          <Logo />
          <span>Trimast</span>
        </a>
        <NamespaceChoice />
        <CreateButton />
        <button type="button" class="palette-button" onClick={openPalette} aria-keyshortcuts="Control+K">
          Go to… <kbd>Ctrl K</kbd>
        </button>
        <User />
      </header>
      <Menu isOpen={isMenuOpen.value} />
      <main id="content" tabIndex={-1}>
        <Page />
      </main>
      <Notice />
      <Palette />
    </div>
  );
}

const loadCluster = async () => (await import('../cluster/page.tsx')).ClusterPage;

/** Identifies the page. The result does not change with filters, sorting or tabs. */
function placeOf(current: typeof route.value): string {
  if (current.page === 'object') return `${current.kind}/${current.namespace}/${current.name}`;
  return current.page === 'list' ? current.kind : current.page;
}

function Page() {
  const current = route.value;
  if (!knowsRights(current.namespace)) return null;
  if (current.page === 'overview') return <Overview />;
  if (current.page === 'cluster') return <Lazy load={loadCluster} props={{}} />;
  const kind = kindById(current.kind);
  if (!kind) return <h1>Unknown resource type “{current.kind}”</h1>;
  if (current.page === 'list') return <ListPage key={kind.id} kind={kind} route={current} />;
  const { tab: _, options: __, ...glance } = current;
  return <ObjectPage key={formatRoute(glance)} kind={kind} route={current} />;
}

function Menu({ isOpen }: { isOpen: boolean }) {
  const { namespace } = route.value;
  const { page } = route.value;
  const current = 'kind' in route.value ? route.value.kind : '';
  const offered = kinds.value.filter((kind) => mayList(kind, namespace));
  return (
    <nav id="menu" aria-label="Kinds" class={isOpen ? 'open' : ''}>
      <a href={formatRoute({ page: 'overview', namespace })} aria-current={page === 'overview' ? 'page' : undefined}>
        Overview
      </a>
      {maySeeControlPlane() && (
        <a href={formatRoute({ page: 'cluster', namespace })} aria-current={page === 'cluster' ? 'page' : undefined}>
          Masters and nodes
        </a>
      )}
      {sectionsOf(offered).map(({ title, kinds }) => (
        <details key={title} open={title !== 'More' || kinds.some(({ id }) => id === current)}>
          <summary>{title}</summary>
          <ul>
            {kinds.map(({ id, kind }) => (
              <li key={id}>
                <a href={formatRoute(listOf(id, namespace))} aria-current={id === current ? 'page' : undefined}>
                  {plural(kind)}
                </a>
              </li>
            ))}
          </ul>
        </details>
      ))}
    </nav>
  );
}

async function leave(): Promise<void> {
  const count = drafts().keys.length;
  if (count > 0 && !confirm(`Sign out and discard ${countOf(count, 'unsaved draft')}?`)) return;
  await signOut(() => drafts().clear());
}

function User() {
  const { user = '', signedIn } = session.value ?? {};
  return (
    <div class="user">
      <span title={user}>{user.replace(/^system:serviceaccount:/, '')}</span>
      {signedIn && (
        <button type="button" onClick={leave}>
          Sign out
        </button>
      )}
    </div>
  );
}

function titleOf(current: typeof route.value): string {
  if (current.page === 'overview') return 'Trimast';
  if (current.page === 'cluster') return 'Masters and nodes · Trimast';
  const kind = kindById(current.kind)?.kind ?? current.kind;
  return `${current.page === 'list' ? plural(kind) : current.name} · Trimast`;
}

import { LogOut, type LucideIcon, Menu, SunMoon, WifiOff } from 'lucide-react';
import { type ComponentType, type ReactNode, useEffect, useState } from 'react';
import { Link, useLocation } from 'wouter';
import type { Session } from '../../api/web.ts';
import { startChange } from '../data/changes.ts';
import { staleness } from '../data/live.ts';
import { endSession } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import logo from '../logo.svg';
import { sentence } from './notes.tsx';
import { ChangeCorner } from './progress.tsx';
import { dateText } from '../data/format.ts';

export type Section = {
  readonly path: string;
  readonly title: string;
  readonly icon: LucideIcon;
  readonly page: ComponentType;
  readonly startsGroup?: boolean;
  readonly needs?: 'admin';
};

type Props = {
  readonly sections: readonly Section[];
  readonly user: NonNullable<Session['user']>;
  readonly children: ReactNode;
};

const roles = { read: 'View only', change: 'Can deploy', admin: 'Administrator' };
const themeName = 'flotilla-theme';
const root = document.documentElement;
root.dataset['theme'] = localStorage.getItem(themeName) ?? '';

export function Shell({ sections, user, children }: Props): ReactNode {
  const [location] = useLocation();
  const [isOpen, setOpen] = useState(false);
  const current = `/${location.split('/')[1] ?? ''}`.replace(/^\/new$/, '/applications');
  useEffect(() => setOpen(false), [location]);
  return (
    <div className="shell">
      <a className="skip" href="#content">
        Skip to content
      </a>
      <header className={isOpen ? 'sidebar open' : 'sidebar'}>
        <div className="brand">
          <Link href="/">
            <img src={logo} alt="" width={26} height={26} /> Flotilla
          </Link>
          <button
            className="quiet"
            aria-label="Menu"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            <Menu />
          </button>
        </div>
        <nav aria-label="Main">
          {sections.map(({ path, title, icon: Icon, startsGroup = false }) => (
            <Link
              key={path}
              href={path}
              className={startsGroup ? 'group' : ''}
              aria-current={path === current ? 'page' : undefined}
            >
              <Icon /> {title}
            </Link>
          ))}
        </nav>
        <div className="account">
          <div>
            <strong title={user.name}>{user.name}</strong>
            <small title={user.projects?.join(', ')}>{roles[user.permission]}</small>
          </div>
          <button className="quiet" aria-label="Switch theme" title="Switch theme" onClick={switchTheme}>
            <SunMoon />
          </button>
          <button
            className="quiet"
            aria-label="Sign out"
            title="Sign out"
            onClick={() => startChange('Sign out', endSession())}
          >
            <LogOut />
          </button>
        </div>
      </header>
      <main id="content" tabIndex={-1}>
        <StaleBanner />
        <div className="content">{children}</div>
        <ChangeCorner />
      </main>
    </div>
  );
}

function StaleBanner(): ReactNode {
  const stale = useStore(staleness);
  if (stale === null) return null;
  const since = dateText(stale.sinceMs);
  return (
    <div className="stale" role="alert">
      <WifiOff />
      <p>
        <strong>This page is stale since {since}, and recovers by itself.</strong>
        <span>{sentence(stale.problem.message)}</span>
        {stale.problem.hint && <small>{stale.problem.hint}</small>}
      </p>
    </div>
  );
}

/** Switching back follows the system again. */
function switchTheme(): void {
  const other = matchMedia('(prefers-color-scheme: dark)').matches ? 'light' : 'dark';
  root.dataset['theme'] = root.dataset['theme'] === other ? '' : other;
  localStorage.setItem(themeName, root.dataset['theme']);
}

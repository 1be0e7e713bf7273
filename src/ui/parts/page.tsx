import { Compass, type LucideIcon } from 'lucide-react';
import { type ReactNode, Suspense, useEffect } from 'react';
import { Link, useSearchParams } from 'wouter';
import { staleness } from '../data/live.ts';
import type { Result } from '../data/query.ts';
import { useStore } from '../data/store.ts';
import { ProblemNote } from './notes.tsx';

type PageProps = {
  readonly title: string;
  /** The pages above it, as [title, path]. */
  readonly parents?: readonly (readonly [string, string])[];
  readonly badge?: ReactNode;
  readonly about?: ReactNode;
  readonly actions?: ReactNode;
  readonly children: ReactNode;
};

export function Page({ title, parents = [], badge, about, actions, children }: PageProps): ReactNode {
  useEffect(() => void (document.title = `${title} · Flotilla`), [title]);
  return (
    <>
      <div className="page-head">
        <div>
          {parents.length > 0 && (
            <nav className="crumbs" aria-label="Breadcrumbs">
              {parents.map(([name, path]) => (
                <Link key={path} href={path}>
                  {name}
                </Link>
              ))}
            </nav>
          )}
          <div className="title">
            <h1>{title}</h1>
            {badge}
          </div>
          {about && <div className="about">{about}</div>}
        </div>
        {actions && <div className="actions">{actions}</div>}
      </div>
      {children}
    </>
  );
}

/** `path`: below that of the page; empty for the first tab. Those of a `group` share one tab. */
export type Tab = {
  readonly path: string;
  readonly title: string;
  readonly view: ReactNode;
  readonly group?: string;
};

type TabsProps = {
  readonly base: string;
  readonly current: string;
  readonly tabs: readonly (Tab | false)[];
};

export function Tabs({ base, current, tabs }: TabsProps): ReactNode {
  const shown = tabs.filter((one) => one !== false);
  const groups = [...Map.groupBy(shown, (one) => one.group ?? one.title)];
  const [open, siblings = []] =
    groups.find(([, some]) => some.some((one) => one.path === current)) ?? [];
  const link = (title: string, path: string, isCurrent: boolean): ReactNode => (
    <Link
      key={title}
      href={path === '' ? base : `${base}/${path}`}
      aria-current={isCurrent ? 'page' : undefined}
    >
      {title}
    </Link>
  );
  return (
    <>
      <nav className="tabs" aria-label="Views">
        {groups.map(([title, [first]]) => link(title, first?.path ?? '', title === open))}
      </nav>
      {siblings.length > 1 && (
        <nav className="tab-parts" aria-label={open}>
          {siblings.map(({ title, path }) => link(title, path, path === current))}
        </nav>
      )}
      <Suspense key={current} fallback={<Loading />}>
        {shown.find((one) => one.path === current)?.view ?? (
          <Empty icon={Compass} title="This view is not available">
            It does not exist, or your permission does not include it.
          </Empty>
        )}
      </Suspense>
    </>
  );
}

type SectionProps = { readonly title: string; readonly children: ReactNode };

export function Section({ title, children }: SectionProps): ReactNode {
  return (
    <section>
      <h2>{title}</h2>
      {children}
    </section>
  );
}

type EmptyProps = { readonly icon: LucideIcon; readonly title: string; readonly children?: ReactNode };

export function Empty({ icon: Icon, title, children }: EmptyProps): ReactNode {
  return (
    <div className="card empty">
      <Icon />
      <h2>{title}</h2>
      <div>{children}</div>
    </div>
  );
}

export function NotFound({ what }: { readonly what: string }): ReactNode {
  return (
    <Page title="Not found">
      <Empty icon={Compass} title={`There is no such ${what}`}>
        It may have been removed. <Link href="/">Go to the overview</Link>.
      </Empty>
    </Page>
  );
}

export function Loading(): ReactNode {
  return (
    <p className="loading" role="status">
      Loading…
    </p>
  );
}

/** Shows the data once it is there. While the whole page is stale, its banner explains failed reads. */
export function Loaded<T>(props: {
  readonly result: Result<T>;
  readonly children: (data: T) => ReactNode;
}): ReactNode {
  const { data, problem } = props.result;
  const isExplained = useStore(staleness) !== null && data !== undefined;
  return (
    <>
      {problem !== null && !isExplained && <ProblemNote problem={problem} />}
      {data !== undefined ? props.children(data) : problem === null && <Loading />}
    </>
  );
}

/** A part of the view's state that is kept in its URL. */
export function useParameter(name: string): readonly [string, (value: string) => void] {
  const [parameters, setParameters] = useSearchParams();
  const set = (value: string): void => {
    const next = new URLSearchParams(location.search);
    if (value === '') next.delete(name);
    else next.set(name, value);
    setParameters(next, { replace: true });
  };
  return [parameters.get(name) ?? '', set];
}

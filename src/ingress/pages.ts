import { hash } from 'node:crypto';
import { headerLimits, type PageKind, pageKinds } from '../model/ingress/ingress.ts';

/** The pages that an application has in place of the usual ones, as HTML. */
export type Pages = Readonly<Partial<Record<PageKind, string>>>;
type Kind = PageKind | '400' | '431';

const later = 'Please try again in a moment.';
const cookies =
  `The browser may have sent more than ${headerLimits.sizeBytes / 1024} kB of headers. ` +
  `Delete the cookies of this site, and try again.`;

const usualPages: Readonly<Record<Kind, string>> = {
  400: pageOf('400', 'Bad request', `Check the address. ${cookies}`),
  401: pageOf('401', 'Password required', 'Reload the page to enter your name and password.'),
  403: pageOf('403', 'Access denied', 'This page is not available from your network.'),
  404: pageOf('404', 'Page not found', 'No route has this host and path.'),
  429: pageOf('429', 'Too many requests', later),
  431: pageOf('431', 'Request too large', cookies),
  502: pageOf('502', 'Something went wrong', `The application has sent no valid response. ${later}`),
  503: pageOf('503', 'Temporarily unavailable', `The application is not running. ${later}`),
  504: pageOf('504', 'No response', `The application has not answered in time. ${later}`),
  maintenance: pageOf('503', 'Down for maintenance', 'We will be back soon.'),
};

/** The statuses with which HAProxy answers by itself. */
const errorKinds = ['400', '401', '403', '502', '503', '504'] as const;

/** A file is named after its content, so a changed page changes the configuration. */
export function pageFiles(all: readonly Pages[]): Record<string, string> {
  const pages = new Set([usualPages, ...all].flatMap((one) => Object.values(one)));
  return Object.fromEntries([...pages].map((page) => [fileOf(page), page]));
}

export function isPageFile(name: string): boolean {
  return name.startsWith('page-');
}

/** The arguments of a rule that answers with a page. */
export function reply(kind: Kind, own: Pages = {}): string {
  const page = { ...usualPages, ...own }[kind];
  const status = kind === 'maintenance' ? '503' : kind;
  return `status ${status} content-type 'text/html; charset=utf-8' file ${fileOf(page)} hdr cache-control no-store`;
}

/** For the section `defaults`; with `own`, for the backend of a route. */
export function errorLines(own?: Pages): string[] {
  return errorKinds
    .filter((kind) => own === undefined || kind in own)
    .map((kind) => `http-error ${reply(kind, own)}`);
}

/** In: the `pages` of a route, and those of its service. */
export function pagesOf(
  keys: Readonly<Record<string, string>> = {},
  contents: Readonly<Record<string, string>> = {},
): Pages {
  return Object.fromEntries(
    pageKinds.flatMap((kind) => {
      const key = keys[kind];
      return key !== undefined && Object.hasOwn(contents, key) ? [[kind, contents[key]]] : [];
    }),
  );
}

function fileOf(page: string): string {
  return `page-${hash('sha256', page).slice(0, 32)}`;
}

function pageOf(status: string, title: string, text: string): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${title}</title>
<body style="max-width: 32rem; margin: 20vh auto; padding: 0 1.5rem; font: 1.1rem/1.5 system-ui, sans-serif">
<h1>${title}</h1>
<p>${text}</p>
<p style="opacity: 0.6">Status ${status}</p>
`;
}

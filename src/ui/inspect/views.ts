import { lazy } from 'react';

// Each of them brings a large package, which is loaded when it is first shown.
export const Logs = lazy(async () => ({ default: (await import('./logs.tsx')).Logs }));
export const Terminal = lazy(async () => ({ default: (await import('./terminal.tsx')).Terminal }));
export const Charts = lazy(async () => ({ default: (await import('./charts.tsx')).Charts }));
export const Settings = lazy(async () => ({ default: (await import('./settings.tsx')).Settings }));
export const Timeline = lazy(async () => ({ default: (await import('./timeline.tsx')).Timeline }));

import { AppError } from '../../base/app-error.ts';

/** Refuses what would go wrong on Windows, where paths, file modes and terminals differ. Errors: CLI_NOT_YET. */
export function refuseOnWindows(what: string): void {
  if (process.platform !== 'win32') return;
  throw new AppError({
    code: 'CLI_NOT_YET',
    message: `${what} is not supported on Windows`,
    hint: 'run the command in WSL2, which `wsl --install` sets up (docs/install.md)',
  });
}

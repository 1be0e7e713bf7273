import type { ReactNode } from 'react';
import type { Session } from '../../api/web.ts';
import type { Problem } from '../data/problem.ts';
import { startOidc, startSession } from '../data/session.ts';
import logo from '../logo.svg';
import { fieldOf } from '../parts/dialog.tsx';
import { Command, ProblemNote } from '../parts/notes.tsx';

export function SignInPage({
  session,
}: {
  readonly session: Session & { readonly problem?: Problem };
}): ReactNode {
  const { problem, hasOidc, acceptsTokens } = session;
  return (
    <main className="sign-in">
      <div className="card">
        <img src={logo} alt="" width={44} height={44} />
        <h1>Sign in to Flotilla</h1>
        {problem && <ProblemNote problem={problem} />}
        {hasOidc && (
          <button className="primary" onClick={startOidc}>
            Continue with single sign-on
          </button>
        )}
        {acceptsTokens && (
          <form
            onSubmit={(event) => {
              event.preventDefault();
              void startSession({ token: fieldOf(new FormData(event.currentTarget), 'token') });
            }}
          >
            <label>
              Access token
              <input name="token" type="password" autoComplete="off" placeholder="FLTK…" required />
            </label>
            <button className={hasOidc ? '' : 'primary'}>Sign in with a token</button>
          </form>
        )}
        <p className="muted">
          {acceptsTokens ? 'Or run' : 'Run'} this on the server, and open the link that it prints:
        </p>
        <Command text="sudo flotilla ui" />
      </div>
    </main>
  );
}

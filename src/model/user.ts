import { listOf, nullable, oneOf, type Shape, struct, text } from '../base/shape.ts';

export const roles = ['viewer', 'deployer', 'admin'] as const;
export type Role = (typeof roles)[number];

/** Someone with a name and a role: a stored user, an account of the OpenID provider, or a job of the daemon. */
export type User = {
  readonly name: string;
  readonly role: Role;
  /** null: all, which an admin always has. */
  readonly projects: readonly string[] | null;
};

export const userShape: Shape<User> = struct<User>({
  name: text,
  role: oneOf(...roles),
  projects: nullable(listOf(text)),
});

/** The permission of the operations that a role may call, if their rules agree. */
export const permissionOfRole = { viewer: 'read', deployer: 'change', admin: 'admin' } as const;

/** Whether rules apply to a caller. Without a user, it is root on the socket, or has an access token of the swarm. */
export function isLimited(
  user: User | undefined,
): user is User & { readonly role: 'viewer' | 'deployer' } {
  return user !== undefined && user.role !== 'admin';
}

export function hasProject(user: User | undefined, projectName: string): boolean {
  return user?.projects?.includes(projectName) ?? true;
}

import { scene } from './scene.ts';

export const deploy = 'stack deploy --detach=false -c compose.yaml app';
export const image = 'web:latest';
export const web = (replicas: number, more: object = {}) => ({
  web: { image, deploy: { replicas }, ...more },
});

/** Version 1 is published, and the file has two replicas of it. */
export async function published(...roles: ('manager' | 'worker')[]) {
  const one = await scene(...roles);
  one.release(1);
  one.write(web(2));
  return one;
}

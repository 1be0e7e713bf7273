import { hiddenControllers, mountControllers, strayControllers } from '../../src/os/cgroup.ts';
import { canMount } from '../capabilities.ts';

/** Runs once, outside the namespaces of the test files. */
export default function prepareMachine(): void {
  if (!canMount)
    throw new Error(
      'the end-to-end tests create namespaces, mounts and control groups: run them as root (sudo make e2e)',
    );
  // A daemon would mount these controllers for its own test file only, but they would appear in the groups of all.
  mountControllers([...hiddenControllers(), ...strayControllers()]);
}

import { keepsData } from '../../../model/generated-keys.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { get, type View } from '../../state/view.ts';

/** Whether the files that a service writes outside its volumes are saved when its container is removed. */
export function hasOwnData(view: View, { spec, projectName }: ServiceObject): boolean {
  return keepsData(spec, get(view, 'project', projectName)?.configFiles ?? []);
}

import { object, type Shape } from '../../base/shape.ts';
import { nameShape } from '../project-shape.ts';

/** The application that a network or a volume belongs to, and the key under which its compose file declares it. */
export type ResourceOwner = { readonly projectName: string; readonly key: string };

export const resourceOwnerShape: Shape<ResourceOwner> = object({
  projectName: nameShape,
  key: nameShape,
});

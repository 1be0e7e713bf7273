import { familiarText, parseImageName } from '../../base/image-reference.ts';
import { restoreRecords } from '../../model/backups/records.ts';
import { recordsOf } from '../state/records.ts';
import { allOf, type View } from '../state/view.ts';

/** An image of a node. `names`: its tags and digests, in their short form. */
export type HeldImage = { readonly id: string; readonly names: readonly string[] };

/** The IDs of those images that no service, revision or restore refers to. Across architectures, only digests agree. */
export function unneededImages(view: View, images: readonly HeldImage[]): string[] {
  const needed = new Set(
    [...allOf(view, 'definition'), ...allOf(view, 'service')].flatMap(({ image, spec }) => [
      ...(image == null ? [shortName(spec.image ?? '')] : [image.id, shortName(image.digest ?? '')]),
      ...(spec.volumes ?? []).flatMap((one) =>
        one.type === 'image' ? shortName(one.source ?? '') : [],
      ),
    ]),
  );
  for (const { status } of allOf(view, 'task')) needed.add(status.image?.id ?? '');
  for (const { value } of recordsOf(view, restoreRecords))
    for (const id of value.imageIds ?? []) needed.add(id);
  return images.flatMap(({ id, names }) => ([id, ...names].some((one) => needed.has(one)) ? [] : id));
}

function shortName(reference: string): string {
  const name = parseImageName(reference);
  if (!name.ok) return reference;
  const { domain, path, digest, tag = 'latest' } = name.value;
  return familiarText(digest === undefined ? { domain, path, tag } : { domain, path, digest });
}

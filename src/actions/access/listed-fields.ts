import type { Operation } from '../../api/operation.ts';
import { operations } from '../../api/operations.ts';
import { assert } from '../../base/assert.ts';
import { isRecord } from '../../base/record.ts';
import type { Shape } from '../../base/shape.ts';
import { projectShape, serviceShape } from '../../model/project-shape.ts';
import { viewerFields } from './rules/viewer-fields.ts';

/** A shape, and its name in `viewerFields`. */
export type ListedShape = { readonly name: string; readonly shape: Shape<unknown> };

/** The shapes of the fields that the API declares as any value. */
const openFields: Readonly<Record<string, Shape<unknown>>> = {
  'InspectedService.spec': serviceShape,
  'InspectedService.previousSpec': serviceShape,
  'inspectRevision.project': projectShape,
};

const operationNames = new Map(
  Object.values(operations).flatMap((group) =>
    Object.entries<Operation>(group).map(([name, one]) => [one, name]),
  ),
);

/** Takes all fields out of a response that `viewerFields` doesn't list. */
export function onlyListedFields(operation: Operation, value: unknown): unknown {
  return listedIn(value, [responseShapeOf(operation)]);
}

export function responseShapeOf(operation: Operation): ListedShape {
  const { response } = operation;
  assert('shape' in response, 'viewers only get responses that have a shape');
  return { name: operationNames.get(operation) ?? '', shape: response.shape };
}

/** The lists, maps, objects and single values that a shape allows. */
export function alternativesOf({ name, shape: declared }: ListedShape): ListedShape[] {
  const isOpen = declared.form.kind === 'leaf' && Object.hasOwn(openFields, name);
  const shape = (isOpen ? openFields[name] : undefined) ?? declared;
  const { form } = shape;
  if (form.kind === 'named') return alternativesOf(form);
  if (form.kind === 'nullable') return alternativesOf({ name, shape: form.shape });
  if (form.kind === 'any-of') return form.shapes.flatMap((one) => alternativesOf({ name, shape: one }));
  return [{ name, shape }];
}

function listedIn(value: unknown, possible: readonly ListedShape[]): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const shapes = possible.flatMap(alternativesOf);
  if (shapes.every(({ shape }) => shape.form.kind === 'leaf')) return value;
  if (Array.isArray(value)) {
    const items = shapes.flatMap(itemsOf);
    return value.map((one) => listedIn(one, items));
  }
  const entries = Object.entries(isRecord(value) ? value : {}).flatMap(([key, inner]) => {
    const listed = shapes.flatMap((one) => listedField(one, key));
    return listed.length === 0 ? [] : [[key, listedIn(inner, listed)]];
  });
  return Object.fromEntries(entries);
}

function itemsOf({ name, shape: { form } }: ListedShape): ListedShape[] {
  if (form.kind === 'pair') return form.shapes.map((shape) => ({ name, shape }));
  return form.kind === 'list' ? [{ name, shape: form.items }] : [];
}

/** The shape of what an object or a map has at `key`; none if viewers don't get it. */
function listedField({ name, shape: { form } }: ListedShape, key: string): ListedShape[] {
  if (form.kind === 'map') return [{ name, shape: form.values }];
  const shape =
    form.kind === 'fields' && viewerFields.get(name)?.has(key) ? form.fields[key] : undefined;
  return shape === undefined ? [] : [{ name: `${name}.${key}`, shape }];
}

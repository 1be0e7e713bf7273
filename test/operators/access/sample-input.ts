import type { Operation } from '../../../src/api/operation.ts';
import type { Fields, Shape } from '../../../src/base/shape.ts';

type Given = Readonly<Record<string, unknown>>;

/** An input that fits the declaration. A key gets its value from `given`; other optional keys are left out. */
export function sampleInput({ parameters, body }: Operation, given: Given): Record<string, unknown> {
  const input = sampleFields(parameters, given);
  if (body.kind === 'nothing') return input;
  return {
    ...input,
    body: body.kind === 'message' ? sample(body.shape, given) : (async function* () {})(),
  };
}

function sampleFields(fields: Fields, given: Given): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([key, shape]) => {
      if (key === 'project' && hasFields(shape))
        return [[key, sample(shape, { name: given['project'] })]];
      if (key in given) return [[key, isList(shape) ? [given[key]].flat() : given[key]]];
      return shape.isOptional ? [] : [[key, sample(shape, given)]];
    }),
  );
}

function hasFields({ form }: Shape<unknown>): boolean {
  return form.kind === 'fields' || ('shape' in form && hasFields(form.shape));
}

function isList({ form }: Shape<unknown>): boolean {
  return form.kind === 'list' || ('shape' in form && isList(form.shape));
}

function sample({ form }: Shape<unknown>, given: Given): unknown {
  switch (form.kind) {
    case 'fields':
      return sampleFields(form.fields, given);
    case 'named':
      return sample(form.shape, given);
    case 'any-of':
      return sample(form.shapes[0], given);
    case 'pair':
      return form.shapes.map((one) => sample(one, given));
    case 'list':
      return [];
    case 'map':
      return {};
    case 'nullable':
      return null;
    case 'leaf':
      return (
        form.schema['enum']?.[0] ?? { string: 'x', boolean: false }[String(form.schema['type'])] ?? 1
      );
  }
}

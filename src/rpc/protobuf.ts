import protobuf from 'protobufjs/light.js';

/** One field of a message. `T` is its value after decoding. */
export type Field<T> = {
  readonly id: number;
  readonly type: string | protobuf.Type;
  readonly kind: 'single' | 'list' | 'map';
  readonly value?: T;
};

/** Any field may be left out. */
export type Given<T> = T extends Uint8Array | string | number | boolean | null
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Given<Item>[]
    : { readonly [Name in keyof T]?: Given<T[Name]> | undefined };

/** A message of Protocol Buffers. Fields that it does not declare are skipped. */
export type Codec<T> = {
  readonly type: protobuf.Type;
  encode(value: Given<T>): Uint8Array;
  /** Missing fields get their defaults. Throws if the bytes are malformed, or have too many fields. */
  decode(bytes: Uint8Array): T;
};

export type Decoded<C> = C extends { decode(bytes: Uint8Array): infer T } ? T : never;

const scalar =
  <T>(type: string) =>
  (id: number): Field<T> => ({ id, type, kind: 'single' });

export const string = scalar<string>('string');
export const bytes = scalar<Uint8Array>('bytes');
export const bool = scalar<boolean>('bool');
export const int64 = scalar<number>('int64');
export const uint32 = scalar<number>('uint32');

export function one<T>(id: number, { type }: Codec<T>): Field<T | null> {
  return { id, type, kind: 'single' };
}

export function list<T>({ id, type }: Field<T>): Field<readonly NonNullable<T>[]> {
  return { id, type, kind: 'list' };
}

/** Its keys are strings. */
export function map<T>({ id, type }: Field<T>): Field<Readonly<Record<string, NonNullable<T>>>> {
  return { id, type, kind: 'map' };
}

/** Two bytes can become an object, so the size of a message doesn't bound its memory. */
const fieldsMax = 250_000;

/** A reader that counts the fields of a message and of those inside it. */
function limitedReader(data: Uint8Array): protobuf.Reader {
  const reader = protobuf.Reader.create(data);
  if (data.length <= fieldsMax) return reader;
  const readTag = reader.tag.bind(reader);
  let count = 0;
  reader.tag = () => {
    count += 1;
    if (count > fieldsMax)
      throw new Error(`it has more than ${fieldsMax} fields, the limit for a message`);
    return readTag();
  };
  return reader;
}

const root = new protobuf.Root();

type Values<F> = { readonly [Name in keyof F]: F[Name] extends Field<infer T> ? T : never };

export function message<F extends Record<string, Field<unknown>>>(fields: F): Codec<Values<F>> {
  const type = new protobuf.Type(`Message${root.nestedArray.length}`);
  for (const [name, { id, type: of, kind }] of Object.entries(fields)) {
    const typeName = typeof of === 'string' ? of : of.name;
    type.add(
      kind === 'map'
        ? new protobuf.MapField(name, id, 'string', typeName)
        : new protobuf.Field(name, id, typeName, kind === 'list' ? 'repeated' : undefined),
    );
  }
  root.add(type);
  // NOTE: both conversions follow from `fields`.
  return {
    type,
    encode: (value) => type.encode(value as object).finish(),
    decode: (data) =>
      type.toObject(type.decode(limitedReader(data)), { longs: Number, defaults: true }) as Values<F>,
  };
}

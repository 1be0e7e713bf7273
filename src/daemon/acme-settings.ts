import { object, optional, parseStrict, textLike } from '../base/shape.ts';
import { type AcmeSettings, letsEncrypt } from '../model/certificate.ts';

const shape = object({
  directory: optional(textLike('an https URL without a password', /^https:\/\/[^\s/@]+(\/\S*)?$/)),
  email: optional(textLike('an e-mail address', /^[^\s@,?:]+@[^\s@,?:]+$/)),
  rootFile: optional(textLike('an absolute path', /^\//)),
});

/** The setting `acme`. Adds what is wrong with it to `errors`. */
export function acmeSettingsOf(value: unknown, errors: string[]): AcmeSettings {
  const parsed = parseStrict(shape, value ?? {}, 'acme');
  if (parsed.kind !== 'parsed')
    errors.push(...parsed.problems.map((one) => `${one.path} ${one.message}`));
  const {
    directory = letsEncrypt,
    email = null,
    rootFile = null,
  } = parsed.kind === 'parsed' ? parsed.value : {};
  const url = URL.parse(directory);
  if (url === null) errors.push('acme.directory must be a valid URL');
  return { directory: url?.href ?? letsEncrypt, email, rootFile };
}

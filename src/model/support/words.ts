import { parseIp } from '../../base/cidr.ts';
import { prefersHome, honoured, refused, type ValueRule } from './table.ts';

/*
 * For values that are written to files such as /etc/hosts and /etc/resolv.conf, which are parsed word by
 * word: a space, a line break or a comment character would change their meaning.
 */
const word = /^[^\s\p{C}#;]+$/u;

/** Whether a container can have this name on a network. */
export function isNetworkName(text: string): boolean {
  return word.test(text);
}

function wordRule(
  words: string,
  isFit: (text: string) => boolean,
  [reason, hint]: readonly [reason: string, hint: string],
): ValueRule {
  return {
    words,
    check: (value) =>
      typeof value === 'string' && isFit(value)
        ? honoured
        : refused(`${JSON.stringify(value)}: ${reason}`, hint),
  };
}

const noWord = [
  'it contains a space, a control character or a comment character',
  'use letters, digits, dots and hyphens',
] as const;

/** The kernel's limit for host and domain names (uname(2)). */
const nameBytesMax = 64;
export const hostNameRule: ValueRule = wordRule(
  `one word of up to ${nameBytesMax} bytes`,
  (text) => word.test(text) && new TextEncoder().encode(text).length <= nameBytesMax,
  [`a host name is one word of up to ${nameBytesMax} bytes`, 'use letters, digits, dots and hyphens'],
);

export const networkNameRule: ValueRule = wordRule('one word each', isNetworkName, noWord);

export const resolverWordRule: ValueRule = wordRule('one word each', (text) => word.test(text), [
  'it must be a single word, because it is written to resolv.conf',
  'write one item for each word',
]);

const plainExtraHostRule: ValueRule = wordRule(
  'a name and an address, or a name and `host-gateway`',
  (text) => {
    const [name = '', address = ''] = text.split(/=(.*)/s);
    return word.test(name) && (address === 'host-gateway' || parseIp(address) !== null);
  },
  ['it is not a host name and an address', 'write it as name=10.0.0.5 or name=host-gateway'],
);

export const extraHostRule: ValueRule = {
  words: plainExtraHostRule.words,
  check: (value, place) => {
    const verdict = plainExtraHostRule.check(value, place);
    return verdict.kind === 'honoured' &&
      place.target !== 'laptop' &&
      String(value).endsWith('=host-gateway')
      ? prefersHome('host-gateway is the node that the container runs on')
      : verdict;
  },
};

/** Source: Docker Engine, which rejects mounts whose target is not absolute or is the root directory. */
const isTarget = (text: string): boolean =>
  text.startsWith('/') && text.split('/').some((part) => part !== '' && part !== '.');
const plainTargetRule: ValueRule = wordRule('absolute paths, not the root', isTarget, [
  'a path in the container must begin with /, and must not be the root',
  'write it as /var/lib/data',
]);
export const targetRule: ValueRule = {
  ...plainTargetRule,
  check: (value, place) => {
    const drive = typeof value === 'string' ? /^[A-Za-z]:(?=[/\\])/.exec(value)?.[0] : undefined;
    if (drive === undefined) return plainTargetRule.check(value, place);
    return refused(
      `${JSON.stringify(value)}: \`${drive}\` is read as a Windows drive`,
      'if it is a volume, give it a name of two letters or more',
    );
  },
};

/** `/run` or `/run:size=64m`. */
export const tmpfsRule: ValueRule = wordRule(
  'absolute paths, not the root',
  (text) => isTarget(text.split(':')[0] ?? ''),
  [
    'a path in the container must begin with /, and must not be the root',
    'write it as /run or /run:size=64m',
  ],
);

export const workingDirRule: ValueRule = wordRule('absolute paths', (text) => text.startsWith('/'), [
  'a path in the container must begin with /',
  'write it as /app',
]);

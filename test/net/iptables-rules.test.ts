import { expect, test } from 'vitest';
import {
  buildChains,
  ownRulesText,
  parseFilterTable,
  restoreScript,
  ufwVerdict,
} from '../../src/net/firewall/iptables-rules.ts';
import { kernelNames } from '../../src/net/link-names.ts';
import { fc } from '../property.ts';

const names = kernelNames('test');
const own = (part: string): string => `${names.table}_${part}`;
const withUfw = (rules: readonly string[]) =>
  parseFilterTable(
    [
      ':INPUT DROP [0:0]',
      ':FORWARD DROP [0:0]',
      ':ufw-user-input - [0:0]',
      ...rules.map((one) => `-A ufw-user-input ${one}`),
    ].join('\n'),
  );
const original = '-m conntrack --ctorigdstport';

test.for([
  ['-p tcp -m tcp --dport 8080 -j ACCEPT', [`-p tcp -m tcp ${original} 8080 -j ACCEPT`]],
  [
    '-s 10.0.0.0/8 -d 192.0.2.1/32 -i eth0 -j DROP',
    ['-s 10.0.0.0/8 -m conntrack --ctorigdst 192.0.2.1/32 -i eth0 -j DROP'],
  ],
  [
    '-p tcp -m multiport --dports 80,90:99 -m comment --comment "\\\'dapp_a -d b\\\'" -j ACCEPT',
    [`-p tcp ${original} 80 -j ACCEPT`, `-p tcp ${original} 90:99 -j ACCEPT`],
  ],
  ['-p tcp -m tcp --dport 22 -j ufw-user-limit', [`-p tcp -m tcp ${original} 22 -j REJECT`]],
  ['-p tcp -m tcp --dport 22 -j ufw-user-limit-accept', [`-p tcp -m tcp ${original} 22 -j ACCEPT`]],
  ['-p tcp -m tcp --dport 22 -j ufw-user-logging-input', []],
] as const)("ufw's rule %s applies to the original destination", ([rule, expected]) => {
  expect(buildChains(withUfw([rule]), names, null).get(own('PORTS'))).toEqual(expected);
});

test.for([
  [[], 'closed'],
  [['-p udp -m udp --dport 8080 -j ACCEPT', '-p tcp -m tcp --dport 80 -j ACCEPT'], 'closed'],
  [['-p tcp -m tcp --dport 8080 -j DROP', '-j ACCEPT'], 'closed'],
  [['-s 192.0.2.9/32 -j DROP', '-p tcp -m multiport --dports 1,8000:8080 -j ACCEPT'], 'limited'],
  [['-i eth1 -j ACCEPT'], 'limited'],
] as const)('with the rules %j of ufw, 8080/tcp is %s', ([rules, verdict]) => {
  expect(ufwVerdict(withUfw(rules), { hostPort: 8080, protocol: 'tcp' })).toBe(verdict);
});

test.for([
  ['without a policy that drops, nothing is added', ':INPUT ACCEPT\n:FORWARD ACCEPT', undefined],
  ["with Docker's policy alone, ports are open", ':INPUT ACCEPT\n:FORWARD DROP', ['-j ACCEPT']],
  ["they aren't if the host's are closed by a policy", ':INPUT DROP\n:FORWARD DROP', []],
  [
    'or by a last rule',
    ':INPUT ACCEPT\n:FORWARD DROP\n-A INPUT -j REJECT --reject-with icmp-port-unreachable',
    [],
  ],
] as const)('%s', ([, text, rules]) => {
  expect(buildChains(parseFilterTable(text), names, null).get(own('PORTS'))).toEqual(rules);
});

test("wherever our jumps were, one is left, after the administrator's rules and before ufw's last ones", async () => {
  const jump = `-j ${own('FORWARD')}`;
  const rule = fc.constantFrom(
    jump,
    '-j DOCKER-USER',
    '-j ufw-after-forward',
    '-j flotilla_other_FORWARD',
  );
  const tableOf = (rules: readonly string[]) =>
    parseFilterTable(
      [
        `:FORWARD DROP\n:${own('FORWARD')} -`,
        ...['INPUT', 'OUTPUT'].map((hook) => `-A ${hook} -j ${own(hook)}`),
        ...rules.map((one) => `-A FORWARD ${one}`),
      ].join('\n'),
    );
  await fc.assert(
    fc.property(fc.array(rule), (before) => {
      const rules: string[] = [...before];
      const script = restoreScript(tableOf(before), names, buildChains(tableOf(before), names, null));
      for (const [, verb, place] of script.matchAll(/^-([DI]) FORWARD (\d*)/gm))
        if (verb === 'D') rules.splice(rules.indexOf(jump), 1);
        else rules.splice(Number(place) - 1, 0, jump);
      expect(rules.filter((one) => one !== jump)).toEqual(before.filter((one) => one !== jump));
      expect(rules.filter((one) => one === jump)).toHaveLength(1);
      expect([undefined, '-j ufw-after-forward']).toContain(rules[rules.indexOf(jump) + 1]);
      expect(ownRulesText(tableOf(rules), names)).not.toBeNull();
    }),
  );
});

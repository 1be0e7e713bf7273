import { expect, test } from 'vitest';
import { keyWords } from '../../src/base/key-words.ts';

test.for([
  [[], 'the file'],
  ['services', 'services'],
  ['include[0].path', 'path in include'],
  [['services', 'my.web'], 'service my.web'],
  ['services.web.deploy.replicas', 'deploy.replicas of service web'],
  ['services.web.ports[0]', 'an item in ports of service web'],
  [['services', 'web', 'volumes', 0, 'source'], 'source in volumes of service web'],
  ['networks.back.ipam.config.[1].subnet', 'subnet in ipam.config of network back'],
] as const)('%j is called %s', ([path, words]) => {
  expect(keyWords(path)).toBe(words);
});

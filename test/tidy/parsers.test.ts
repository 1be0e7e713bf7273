import { expect, test } from 'vitest';
import { sourceFiles } from './rooms.ts';

// The command and the page parse their own user's files and the daemon's responses.
const files = sourceFiles().filter((file) => !/^(?:cli|ui)\//.test(file.path));
const usesOf = (pattern: RegExp) =>
  files
    .flatMap((file) => (file.text.match(pattern) ?? []).map(() => file.path.replace(/\.ts$/, '')))
    .sort();

/** Each call of a JSON parser without limits, by the reason why it needs none. `*2`: the file has two. */
const trusted = {
  'they define a parser': 'base/record base/shape api/json-lines wire/request-body',
  'the text has been counted': 'api/json-lines*2 wire/request-body actions/git/uploads/receive-upload',
  'Flotilla has written the text': `
    actions/app-backups/repository actions/app-backups/retention actions/git/uploads/receive-upload actions/history/tables actions/scans/scanner
    agent/memory agent/pull-logins agent/receipts agent/secret-file cluster/decide/revisions/kept-source
    engine/build/build-store engine/container/device-settings engine/container/stored-spec
    engine/container/stored-state engine/image/image-index engine/image/layer-record engine/logs/previous-logs
    engine/volume/known-paths engine/volume/places/install engine/volume/volume-files ingress/proxy-files
    kubernetes/conversion manager/etcd/position-file manager/etcd/records manager/store/durable-json
    manager/store/snapshot-format*3 manager/store/state-codec*4 manager/store/transaction-codec
    membership/disk-mark membership/etcd-dir membership/membership net/dns/control net/overlay/path-watch
    os/daemon-start os/paths/trusted-links os/rootless/host-ports os/sockets/lasting-sockets raft/conf-change
    server/web/web-server`,
  'a daemon of the cluster has sent it': `
    actions/data-steps/steps api/client manager/store/message-codec membership/send*2 wire/http-extensions
    wire/message-channel`,
  'it comes from a program or a setting of the machine': `
    actions/scans/findings daemon/config os/programs/restic os/programs/restic-process os/rootless/kit-api
    signing/keys wire/docker-engine/client*2`,
};

test('JSON from users only reaches parsers with limits', () => {
  const listed = Object.values(trusted)
    .flatMap((names) => names.trim().split(/\s+/))
    .map((one) => one.split('*'))
    .flatMap(([path, count = 1]) => Array<string>(Number(count)).fill(path));
  const unlimited =
    /(?<!function )\b(?:JSON\.parse|parseJsonText|(?:parse|read)TrustedJson|parseWireJson)\((?!\s*(?:\w+,\s*)?limitedJson\()|JSON\.parse\)|\.json\(\)/g;
  expect(usesOf(unlimited), 'use parseJson, readJsonBody or limitedJson').toEqual(listed.sort());
});

test('YAML from users only reaches parsers with limits', () => {
  const parsers =
    /import (?:\{[^}]*\b(?:parse\w*|Parser|Composer)\b[^}]*\}|(?:\* as )?\w+) from 'yaml'|import\('yaml'\)/g;
  // Only root can write CDI files.
  expect(usesOf(parsers)).toEqual([
    'engine/container/cdi',
    'spec/print/editable-document',
    'spec/source/read-yaml',
  ]);
});

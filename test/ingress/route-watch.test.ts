import { expect, test } from 'vitest';
import { RouteWatch } from '../../src/ingress/route-watch.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

const columns = ['stot', 'scur', 'wretr', 'wredis', 'hrsp_1xx', 'hrsp_2xx', 'hrsp_5xx', 'cli_abrt'];

const listed =
  '0x5a: proto=tcpv4 fe=web be=r_a srv=t ts=00 age=4s calls=3 rq[f=848000h,i=0,an=8000h,rx=9m]\n';
const streamOf = ([total, unsent]) => `0x5a: [01/Jan/2026:10:00:00.1] id=7 proto=tcpv4
  backend=r_a (id=3 mode=http) addr=10.0.0.1:40000
  server=t (id=1) addr=10.0.0.2:80
  txn=0x5b flags=0x3000 meth=4 status=-1 req.st=MSG_DATA rsp.st=MSG_RPBEFORE req.f=0x4d rsp.f=0x00
  req=0x5c (f=0x848000 an=0x8000 pipe=0 tofwd=-1 total=${total})
      an_exp=<NEVER> rex=9m56s wex=<NEVER>
      buf=0x5d data=(nil) o=${unsent} p=0 i=0 size=0
`;
/** In: the bytes that have arrived, and those of them that wait for the container. */
const uploading = (total, unsent = 0) => ({ stot: 1, scur: 1, upload: [total, unsent] });

/** In: the counters of one server at each reading; null: it is gone; a text: what HAProxy answers instead. */
async function historyAfter(...readings) {
  const clock = new ManualClock();
  let now;
  const watch = new RouteWatch(clock, async (line) => {
    if (line === 'show proc') return '1 master 0\n# workers\n7   worker   0\n';
    if (typeof now === 'string') return now;
    if (line.endsWith('show sess')) return now.upload ? listed : '';
    if (line.includes('show sess')) return streamOf(now.upload);
    if (line.includes(' map ')) return now?.hasWaited ? '0x55d0 r_a 1\n' : '\n';
    const row = now && `r_a,t,${now.status ?? 'UP'},${columns.map((one) => now[one] ?? 0).join()}\n`;
    return `# pxname,svname,status,${columns.join()}\n${row ?? ''}\n`;
  });
  watch.start();
  for (const [index, reading] of readings.entries()) {
    now = reading;
    await clock.advance(index === 0 ? 1 : 5_000);
  }
  return watch.history()[0];
}

// The counters are those that HAProxy 2.6 shows for such requests.
test.for([
  ['a good request', {}, { stot: 1, hrsp_2xx: 1 }, [1, 0, 0, 0]],
  ['a server error', {}, { stot: 1, hrsp_5xx: 1 }, [1, 1, 0, 0]],
  ['a request that hangs', {}, { stot: 1, scur: 1 }, [1, 0, 1, 1]],
  ['an upload', {}, uploading(900), [1, 0, 0, 0]],
  ['an upload whose client pauses', uploading(900), uploading(900), [0, 0, 0, 0]],
  ['an upload that its container reads slowly', uploading(900, 500), uploading(990, 500), [0, 0, 0, 0]],
  ['an upload that its container stops reading', uploading(900, 500), uploading(900, 500), [0, 0, 1, 1]],
  ['a complete upload without a response', uploading(900), { stot: 1, scur: 1 }, [0, 0, 1, 1]],
  ['an upload that is answered', uploading(900), { stot: 1, hrsp_2xx: 1 }, [0, 0, 0, 0]],
  ['a cancelled upload', uploading(900), { stot: 1, cli_abrt: 1 }, [0, 0, 0, 0]],
  ['a late response', { stot: 1, scur: 1 }, { stot: 1, hrsp_2xx: 1 }, [0, 0, -1, -1]],
  ['a response that hangs', {}, { stot: 1, scur: 1, hrsp_2xx: 1 }, [1, 0, 0, 1]],
  ['a WebSocket', {}, { stot: 1, scur: 1, hrsp_1xx: 1 }, [1, 0, 0, 0]],
  ['a refused connection', {}, { stot: 4, wretr: 3 }, [1, 0, 1, 0]],
  ['a request that another container took', {}, { stot: 1, wredis: 1 }, [0, 0, 0, 0]],
  ['a cancelled request among good ones', {}, { stot: 2, hrsp_2xx: 1, cli_abrt: 1 }, [2, 0, 0, 0]],
  ['only cancelled requests', {}, { stot: 2, cli_abrt: 2 }, [2, 0, 2, 0]],
  ['a container that leaves', { stot: 3, scur: 3 }, { stot: 3, status: 'MAINT' }, [0, 0, -3, -3]],
  ['a container that is gone', { stot: 3, scur: 3 }, null, [0, 0, -3, -3]],
  ['a server that was added again', { stot: 9, hrsp_2xx: 9 }, { stot: 1, hrsp_2xx: 1 }, [1, 0, 0, 0]],
])('%s', async ([, before, after, expected]) => {
  const history = await historyAfter(before, after);
  const keys = ['requests', 'errors', 'unanswered', 'unfinished'];
  expect(keys.map((key) => history?.[key]?.[0] ?? 0)).toEqual(expected);
});

test('requests that wait for a container are noticed, although no server counts them', async () => {
  const waiting = { hasWaited: true };
  expect(await historyAfter(waiting, {}, waiting, waiting)).toMatchObject({ waitingMs: 10_000 });
  expect(await historyAfter(waiting, {})).toEqual({
    routeId: 'a',
    requests: [0, 0],
    failingTaskIds: [],
  });
});

test('what a proxy has counted before it was adopted is no news', async () => {
  expect(await historyAfter({ stot: 9, hrsp_5xx: 9 }, { stot: 9, hrsp_5xx: 9 })).toBeUndefined();
});

test('a reading that fails loses nothing, and a container that keeps failing is named', async () => {
  const errors = (count) => ({ stot: count, hrsp_5xx: count });
  expect(await historyAfter({}, errors(1), '# pxname,cut', errors(3))).toEqual({
    routeId: 'a',
    requests: [2, 0, 1, 0],
    errors: [2, 0, 1, 0],
    failingTaskIds: ['t'],
  });
});

test('a container whose responses only come late is not named', async () => {
  const late = (count) => [
    { stot: count, scur: 1, hrsp_2xx: count - 1 },
    { stot: count, hrsp_2xx: count },
  ];
  expect(await historyAfter({}, ...late(1), ...late(2))).toMatchObject({ failingTaskIds: [] });
});

test('requests are forgotten after five minutes', async () => {
  const served = Array.from({ length: 61 }, () => ({ stot: 1, hrsp_2xx: 1 }));
  expect(await historyAfter({}, ...served)).toBeUndefined();
});

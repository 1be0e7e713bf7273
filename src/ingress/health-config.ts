import { healthPath } from '../model/ingress/health-path.ts';
import { word } from './config-words.ts';

/*
 * The daemon keeps renewing a lease in a map, and a script in HAProxy counts its seconds, so that a step of the clock
 * changes nothing. When the lease has run out, the script asks the other managers. If none of them answers, there is no
 * leader that could outdate the proxy's servers, and no better node for the visitors.
 */
const mapFile = 'health.map';
const scriptFile = 'health.lua';

/** What the daemon tells the proxy. */
export type Lease = {
  /** Differs from that of the lease before. */
  readonly serial: number;
  readonly seconds: number;
  readonly isCutOff: boolean;
  /** The cluster ports of the other managers. */
  readonly managers: readonly { readonly host: string; readonly port: number }[];
};

/** Any response counts: the kernel of a daemon that hangs still accepts connections. */
const script = `local health = Map.new("${mapFile}", Map._str)
local function answers(host, port)
  local socket = core.tcp()
  socket:settimeout(1)
  local line = socket:connect_ssl(host, port) and socket:send("GET /v1/ping HTTP/1.0\\r\\n\\r\\n") and socket:receive()
  socket:close()
  return line and line:find("^HTTP/")
end
local function anyAnswers(lease)
  for host, port in lease:gmatch(",([^,/]+)/(%d+)") do
    local ok, line = pcall(answers, host, tonumber(port))
    if ok and line then return true end
  end
end
local function watch()
  local seen, left, misses = nil, 0, 0
  while true do
    local lease = health:lookup("lease")
    if lease ~= seen then seen, left = lease, tonumber(lease:match("^%d+:(%d+)")) end
    left = left - 1
    if left < 0 and anyAnswers(lease) then misses = 0 else misses = misses + 1 end
    if misses == 0 and health:lookup("lease") == lease then core.set_map("${mapFile}", "expired", "1") end
    if misses >= 3 or left >= 0 then core.set_map("${mapFile}", "expired", "0") end
    core.sleep(1)
  end
end
if core.thread == 1 then core.register_task(watch) end
`;

export const healthGlobalLine: string = `lua-load-per-thread ${scriptFile}`;

/** For the frontend. The path is not logged. A former worker gets no leases, and has no say. */
export function healthLines(isShuttingDown: boolean): string[] {
  const isSet = (key: string): string => `{ str(${key}),map_str(${mapFile}) -m str 1 }`;
  return [
    `monitor-uri ${healthPath}`,
    `monitor fail if ${isSet('cut-off')} || ${isSet('expired')} !{ stopping }`,
    ...(isShuttingDown ? ['monitor fail if TRUE', 'option httpclose'] : []),
  ];
}

/** A new worker begins with this lease. */
export function healthFiles(lease: Lease): Readonly<Record<string, string>> {
  const lines = entriesOf(lease).map((one) => `${one}\n`);
  return { [scriptFile]: script, [mapFile]: lines.join('') };
}

export function leaseCommands(lease: Lease): string[] {
  return entriesOf(lease).map((one) => `set map ${mapFile} ${one}`);
}

function entriesOf({ serial, seconds, isCutOff, managers }: Lease): string[] {
  const addresses = managers.map(({ host, port }) => `,${word('address', host.toLowerCase())}/${port}`);
  return [`lease ${serial}:${seconds}${addresses.join('')}`, `cut-off ${Number(isCutOff)}`, 'expired 0'];
}

type Steps = readonly (string | number)[];

const sections: Steps = ['services', 'jobs', 'volumes', 'networks', 'secrets', 'configs', 'models'];

/**
 * Names a key of a compose file for a message: `protocol in ports of service web`. Items have no numbers, because the
 * message shows their line. In: the steps to the key, or a text such as `services.web.ports[0].protocol`.
 */
export function keyWords(path: string | Steps): string {
  const steps = typeof path === 'string' ? path.split(/\.|(?=\[)/).filter(Boolean) : path;
  const [section = '', name, ...rest] = steps;
  if (name === undefined || !sections.includes(section)) return innerKeyWords(steps) || 'the file';
  const owner = `${String(section).slice(0, -1)} ${name}`;
  return rest.length === 0 ? owner : `${innerKeyWords(rest)} of ${owner}`;
}

/** Like `keyWords`, for the steps below a service: `deploy.replicas`, `protocol in ports` or `an item in ports`. */
export function innerKeyWords(steps: Steps): string {
  const at = steps.findLastIndex((one) => typeof one === 'number' || /^\[\d*\]$/.test(one));
  if (at < 0) return steps.join('.');
  return `${steps.slice(at + 1).join('.') || 'an item'} in ${innerKeyWords(steps.slice(0, at))}`;
}

/** The same key for programs: `services.web.ports[0].protocol`. */
export function pathText(path: Steps): string {
  return path.reduce<string>(
    (text, step) =>
      typeof step === 'number' ? `${text}[${step}]` : text === '' ? step : `${text}.${step}`,
    '',
  );
}

import { bytesSize } from '../../base/units.ts';
import type { FileReference, Mount, Resource, Service, UpdateConfig } from '../../model/project.ts';
import { asJoined } from '../service/host-flags.ts';
import { type DescribedService } from '../service-names.ts';
import { spanText } from './human.ts';
import { goTime } from './image-rows.ts';
import { plainText } from './plain-text.ts';
import { serviceNameOf } from '../../model/services/names.ts';

/** `service inspect --pretty`. Source: the output of docker/cli, cli/command/service. */
export function prettyService({ summary, spec, details }: DescribedService): string {
  const { update, mode, replicas } = summary;
  const { deploy } = spec;
  const { volumes, configs, secrets, networks } = details?.definition ?? {};
  const networkNames = Object.keys(asJoined(spec).networks ?? {}).map((key) => nameIn(networks, key));
  const lines = [
    `ID:\t\t${summary.id}`,
    `Name:\t\t${serviceNameOf(summary)}`,
    ...section('Labels:', pairsOf(deploy?.labels)),
    `Service Mode:\t${mode.startsWith('global') ? 'Global' : 'Replicated'}${mode.endsWith('job') ? 'Job' : ''}`,
    ...(mode.startsWith('global') ? [] : [` Replicas:\t${replicas}`]),
    `Created:\t${goTime(summary.createdMs)}`,
    ...(update === null ? [] : updateStatus(update)),
    ...section('Placement:', placement(spec)),
    ...section('UpdateConfig:', updateConfig(deploy?.update_config)),
    ...section('RollbackConfig:', updateConfig(deploy?.rollback_config)),
    ...section('ContainerSpec:', [
      `Image:\t\t${summary.image}`,
      ...field('Args:\t\t', spec.command?.join(' ')),
      ...field('Env:\t\t', pairsOf(spec.environment).join(' ')),
      ...field('Dir:\t\t', spec.working_dir),
      ...field('User:\t\t', spec.user),
    ]),
    ...section(
      'Mounts:',
      (spec.volumes ?? []).flatMap((one) => mount(one, volumes)),
    ),
    ...section(
      'Configs:',
      (spec.configs ?? []).flatMap((one) => file(one, configs)),
    ),
    ...section(
      'Secrets:',
      (spec.secrets ?? []).flatMap((one) => file(one, secrets)),
    ),
    ...section('Resources:', [
      ...section('Reservations:', resource(deploy?.resources.reservations)),
      ...section('Limits:', resource(deploy?.resources.limits)),
    ]),
    ...field('Networks:\t', networkNames.join(' ')),
    `Endpoint Mode:\t${deploy?.endpoint_mode ?? 'vip'}`,
    ...section('Ports:', (spec.ports ?? []).flatMap(port)),
    '',
  ];
  return plainText(lines.join('\n'));
}

function updateStatus(update: NonNullable<DescribedService['summary']['update']>): string[] {
  const { state, startedMs, endedMs, message } = update;
  return section('UpdateStatus:', [
    `State:\t\t${state}`,
    `Started:\t${goTime(startedMs)}`,
    ...(endedMs === null ? [] : [`Completed:\t${spanText(endedMs - startedMs)} later`]),
    ...field('Message:\t', message),
  ]);
}

function placement({ deploy }: Service): string[] {
  const { constraints = [], preferences = [], max_replicas_per_node: max } = deploy?.placement ?? {};
  const spreads = preferences.map((one) => `spread=${one.spread ?? ''}`);
  return [
    ...(constraints.length === 0 ? [] : [`Constraints:\t[${constraints.join(' ')}]`]),
    ...(spreads.length === 0 ? [] : [`Preferences:\t[${spreads.join(' ')}]`]),
    ...(max === undefined ? [] : [`Max Replicas Per Node:\t${max}`]),
  ];
}

function updateConfig(one: UpdateConfig | undefined): string[] {
  return [
    ...field('Parallelism:\t', one?.parallelism),
    ...field('Delay:\t\t', one?.delay),
    ...field('On failure:\t', one?.failure_action),
    ...field('Monitoring Period: ', one?.monitor),
    ...field('Max failure ratio: ', one?.max_failure_ratio),
    ...field('Update order:      ', one?.order),
  ];
}

/** Volumes, networks, secrets or configs, by their keys in the file. */
type Objects = Readonly<Record<string, { readonly name?: string }>> | undefined;

function nameIn(objects: Objects, key: string): string {
  return objects?.[key]?.name ?? key;
}

function mount({ target, source = '', read_only: isReadOnly, type }: Mount, volumes: Objects): string[] {
  return [
    `Target:\t${target ?? ''}`,
    ` Source:\t${type === 'volume' ? nameIn(volumes, source) : source}`,
    ` ReadOnly:\t${isReadOnly === true}`,
    ` Type:\t\t${type}`,
  ];
}

function file({ source = '', target = source }: FileReference, objects: Objects): string[] {
  return [`Target:\t${target}`, ` Source:\t${nameIn(objects, source)}`];
}

function resource(one: Resource | undefined): string[] {
  const { cpus, memory } = one ?? {};
  return [
    ...field('CPU:\t\t', cpus),
    ...field('Memory:\t', memory === undefined ? undefined : bytesSize(Number(memory))),
  ];
}

function port({ published, protocol, target, mode }: NonNullable<Service['ports']>[number]): string[] {
  return [
    `PublishedPort = ${published ?? ''}`,
    ` Protocol = ${protocol ?? 'tcp'}`,
    ` TargetPort = ${target}`,
    ` PublishMode = ${mode ?? 'ingress'}`,
  ];
}

/** Nothing without lines. */
function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [title, ...lines.map((line) => ` ${line}`)];
}

function field(title: string, value: string | number | null | undefined): string[] {
  return value === undefined || value === null || value === '' ? [] : [`${title}${value}`];
}

function pairsOf(values: Readonly<Record<string, string | null>> | undefined): string[] {
  return Object.entries(values ?? {}).map(([name, value]) =>
    value === null || value === '' ? name : `${name}=${value}`,
  );
}

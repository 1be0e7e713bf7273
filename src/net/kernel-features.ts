import { AppError, isAppError } from '../base/app-error.ts';
import { runNft } from '../os/nft.ts';
import { descriptionOf, shortfallOf } from '../os/programs/versions.ts';

/** The kernel's options for nftables, each with a rule that needs it, in a chain of the type `filter` or `nat`. */
const features: readonly (readonly [option: string, type: string, rule: string])[] = [
  ['NFT_CT', 'filter', 'ct state new'],
  ['NFT_FIB_INET', 'filter', 'fib daddr type local'],
  ['NFT_NUMGEN', 'filter', 'numgen random mod 2 0'],
  ['NFT_REJECT_INET', 'filter', 'reject'],
  ['NFT_NAT', 'nat', 'snat ip to 192.0.2.1'],
  ['NFT_MASQ', 'nat', 'masquerade'],
];

/**
 * In: why our table could not be created. Errors: NET_KERNEL_FEATURE with the options that the kernel lacks, since nft
 * only says "No such file or directory"; OS_NFT if nft is too old; otherwise that error.
 */
export async function blameKernel(cause: unknown): Promise<never> {
  if (!isAppError(cause, 'OS_NFT') || cause.fact?.kind !== 'rules-refused') throw cause;
  const shortfall = shortfallOf('nft', descriptionOf('nft') ?? '');
  if (shortfall !== null) throw new AppError({ code: 'OS_NFT', ...shortfall, cause });
  const works = (body: string): Promise<boolean> =>
    runNft(`table inet flotilla_check {\n${body}\n}\n`, 'nft', ['--check']).then(
      () => true,
      () => false,
    );
  const missing = (await works('')) ? [] : ['NF_TABLES_INET'];
  for (const [option, type, rule] of missing.length === 0 ? features : []) {
    const hook = type === 'nat' ? 'postrouting' : 'prerouting';
    if (!(await works(`chain one { type ${type} hook ${hook} priority 0; ${rule}; }`)))
      missing.push(option);
  }
  if (missing.length === 0) throw cause;
  throw new AppError({
    code: 'NET_KERNEL_FEATURE',
    message: `this kernel lacks ${missing.map((one) => `CONFIG_${one}`).join(', ')}, which container networks need`,
    hint:
      'if the kernel was upgraded, reboot, so that its modules can be loaded; ' +
      'on WSL2, run `wsl --update`; otherwise, use a kernel with these options',
    cause,
  });
}

import { textIn } from '../base/record.ts';
import { writtenServices } from '../spec/print/add-to-file.ts';
import type { LoadedProject } from './load-project.ts';

/**
 * Says how a run gets these variables. Any of them may be a secret, and a revision shows the values of `--var`. So
 * only those in the name of an image get that option, because every viewer sees such a name anyway.
 */
export function variableHint(names: readonly string[], { deployment, files }: LoadedProject): string {
  const images = deployment.configFiles.flatMap((path) => {
    const found = files.reader.provided.get(path);
    const services =
      found?.kind === 'file' ? writtenServices(Buffer.from(found.content).toString()) : [];
    return services.map((one) => textIn(one, 'image'));
  });
  const inImages = new Set(images.flatMap((one) => one.match(/(?<=\$\{?)\w+/g) ?? []));
  const [tag, other] = [names.find((one) => inImages.has(one)), names.find((one) => !inImages.has(one))];
  const store = `flotilla env set ${deployment.project.name} ${other}=VALUE`;
  return [
    ...(tag === undefined
      ? []
      : [
          `To give this version its image: flotilla deploy -p ${deployment.project.name} --var ${tag}=VALUE`,
        ]),
    ...(other === undefined ? [] : [`To store a value (add --secret for a password): ${store}`]),
  ].join('; ');
}

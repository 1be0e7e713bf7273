import { AppError } from '../base/app-error.ts';
import { limits } from '../base/limits.ts';
import type { BodyLimit } from '../wire/request-body.ts';

/**
 * The lower limits of a cluster with several managers. A manager parses and checks a message in one turn of its event
 * loop, and the others could take over meanwhile.
 */
export const clusterLimit: BodyLimit = ({ sizeBytes, values }) => {
  if (sizeBytes > limits.clusterRequestBytesMax)
    return tooLarge(`${limits.clusterRequestBytesMax} bytes`);
  return values > limits.clusterRequestValuesMax
    ? tooLarge(`${limits.clusterRequestValuesMax} values`)
    : null;
};

function tooLarge(limit: string): AppError {
  return new AppError({
    code: 'WIRE_BODY_TOO_LARGE',
    message: `the request has more than ${limit}, the limit of a cluster with several managers`,
    hint: 'split the application, or move large secrets, configs and lists of variables into images or volumes',
  });
}

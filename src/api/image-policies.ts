import { listOf, named, none, object, optional, text, type ValueOf } from '../base/shape.ts';
import { imagePolicy, scanException } from '../model/supply-chain/image-policy.ts';
import { signature } from '../model/supply-chain/signature.ts';
import { registryLogin } from './image-transfers.ts';
import { message, operation } from './operation.ts';

export const listSignatures = operation({
  method: 'POST',
  path: '/v1/registry/signatures/list',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary:
    'The digest that a name has in its registry, and the signatures there, which are not verified',
  body: message(object({ name: text, login: optional(registryLogin) })),
  response: message(object({ digest: text, signatures: listOf(signature) })),
});

export const attachSignature = operation({
  method: 'POST',
  path: '/v1/registry/signatures',
  permission: 'change',
  runsOn: 'here',
  summary: 'Add a signature to an image in its registry. `name` has a digest',
  body: message(object({ name: text, signature, login: optional(registryLogin) })),
  response: message(none),
});

export const listImagePolicies = operation({
  method: 'GET',
  path: '/v1/image-policies',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the policies for images, and the exceptions for vulnerabilities',
  response: message(object({ policies: listOf(imagePolicy), exceptions: listOf(scanException) })),
});

export const setImagePolicy = operation({
  method: 'PUT',
  path: '/v1/image-policies',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Set the given parts of the policy for a pattern. Running services are not affected',
  body: message(imagePolicy),
  response: message(imagePolicy),
});

export const removeImagePolicy = operation({
  method: 'DELETE',
  path: '/v1/image-policies',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Remove the policy for a pattern, and forget which of its images were verified',
  parameters: { pattern: text },
  response: message(none),
});

export const allowVulnerability = operation({
  method: 'PUT',
  path: '/v1/scan-exceptions',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Let images with a vulnerability be deployed until a time, at most a year from now',
  body: message(scanException),
  response: message(scanException),
});

export const disallowVulnerability = operation({
  method: 'DELETE',
  path: '/v1/scan-exceptions',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Remove an exception',
  parameters: { id: text, pattern: text },
  response: message(none),
});

export type VerifiedImage = ValueOf<typeof verifiedImage>;
export const verifiedImage = named(
  'VerifiedImage',
  'A digest whose signature is valid. `ids`: images that are known to be part of it. `signer`: the hash of the ' +
    "policy's signer.",
  object({ repository: text, digest: text, ids: listOf(text), signer: text }),
);

export const noteVerifiedImage = operation({
  method: 'POST',
  path: '/v1/node/verified-images',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'leader',
  summary: 'Store that a manager has verified the signature of an image',
  body: message(verifiedImage),
  response: message(none),
});

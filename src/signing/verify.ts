import { TrustedRoot } from '@sigstore/protobuf-specs';
import seeds from '@sigstore/tuf/seeds.json' with { type: 'json' };
import { type SignedEntity, toTrustMaterial, type TrustMaterial, Verifier } from '@sigstore/verify';
import { AppError, messageOf } from '../base/app-error.ts';
import { counted } from '../base/units.ts';
import type { Signature, Signer } from '../model/supply-chain/signature.ts';
import { hashesOf, readPublicKey } from './keys.ts';
import { signedEntityOf } from './signed-entity.ts';
import { limitedJson } from '../base/json-limits.ts';

export type Verified = {
  readonly signer: Signer;
  readonly format: Signature['format'];
  /** The name in the certificate; null for a key. */
  readonly identity: string | null;
};

/** Returns the identity, or throws why the signature doesn't count. */
type Check = (entity: SignedEntity) => string | null;

const reasonsShownMax = 3;

/**
 * Finds a signature of the digest by one of the signers. It needs no network. `name`: of the image, for messages.
 * Errors: SIGNING_NOT_VERIFIED, SIGNING_BAD_KEY.
 */
export function verifyImage(
  { name, digest }: { readonly name: string; readonly digest: string },
  signatures: readonly Signature[],
  signers: readonly Signer[],
): Verified {
  const checks = signers.map((signer) => ({ signer, check: checkOf(signer) }));
  const reasons = new Set<string>();
  for (const signature of signatures)
    for (const { signer, check } of checks)
      try {
        return { signer, format: signature.format, identity: check(signedEntityOf(signature, digest)) };
      } catch (error) {
        // Whoever can push chooses this input, and the libraries reject it with errors of many kinds.
        reasons.add(messageOf(error).slice(0, 300));
      }
  throw new AppError({
    code: 'SIGNING_NOT_VERIFIED',
    message:
      signatures.length === 0
        ? `${name} is not signed: its registry has no signature for ${digest}`
        : `${name} has ${counted(signatures.length, 'signature')} for ${digest}, but no valid one: ` +
          [...reasons].slice(0, reasonsShownMax).join('; '),
  });
}

/** Errors: SIGNING_BAD_KEY. */
export function checkSigner(signer: Signer): void {
  checkOf(signer);
}

function checkOf(signer: Signer): Check {
  return signer.kind === 'key' ? keyCheck(signer.publicKey) : identityCheck(signer);
}

function keyCheck(pem: string): Check {
  const key = { publicKey: readPublicKey(pem, 'the key'), validFor: (): boolean => true };
  hashesOf(key.publicKey, 'the key');
  // NOTE: a key doesn't expire, so it needs no log that proves when it was used. A certificate always does.
  const verifier = new Verifier(
    toTrustMaterial(TrustedRoot.fromJSON({}), () => key),
    { tlogThreshold: 0, ctlogThreshold: 0, timestampThreshold: 0 },
  );
  return ({ signature }) => {
    try {
      const own = { $case: 'public-key', hint: '' } as const;
      verifier.verify({ signature, key: own, tlogEntries: [], timestamps: [] });
      return null;
    } catch (cause) {
      // cosign 3.0 signs with this variant, which Node.js lacks, and which cosign itself does not verify.
      const variant =
        key.publicKey.asymmetricKeyType === 'ed25519' ? ', or with Ed25519ph, as by cosign 3.0' : '';
      throw new Error(`it was not made with the expected key${variant}`, { cause });
    }
  };
}

function identityCheck(signer: Extract<Signer, { kind: 'identity' }>): Check {
  if (signer.identity === '' || signer.issuer === '')
    throw badSigner('an identity and its issuer must not be empty');
  const verifier = new Verifier(trustMaterialOf(signer.trustedRoot));
  const pattern = signer.isPattern === true ? anchored(signer.identity) : null;
  return (entity) => {
    if (entity.key.$case !== 'certificate')
      throw new Error('it was made with a key, not by an identity');
    // NOTE: the library's own comparison accepts any name that contains the expected one.
    const { subjectAlternativeName: name = '', extensions } = verifier.verify(entity).identity ?? {};
    const isExpected = pattern?.test(name) ?? name === signer.identity;
    if (isExpected && extensions?.issuer === signer.issuer) return name;
    throw new Error(`it was made by ${name} of ${extensions?.issuer}`);
  };
}

function anchored(source: string): RegExp {
  try {
    // By itself first: `a)|(b` would escape the anchors.
    return new RegExp(`^(?:${new RegExp(source).source})$`);
  } catch (cause) {
    throw badSigner(`the identity "${source}" is not a regular expression`, cause);
  }
}

function trustMaterialOf(json: string | undefined): TrustMaterial {
  const shipped = seeds['https://tuf-repo-cdn.sigstore.dev'].targets['trusted_root.json'];
  try {
    const root = TrustedRoot.fromJSON(
      JSON.parse(
        limitedJson(json ?? Buffer.from(shipped, 'base64').toString('utf8'), 'the trusted root'),
      ),
    );
    if (root.certificateAuthorities.length === 0) throw new Error('no certificate authority');
    return toTrustMaterial(root);
  } catch (cause) {
    throw badSigner("the trusted root is not in the format of Sigstore's trusted_root.json", cause);
  }
}

function badSigner(message: string, cause?: unknown): AppError {
  return new AppError({ code: 'SIGNING_BAD_KEY', message, cause });
}

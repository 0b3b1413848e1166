// K1: finds the secrets in the checks of a new service, so that koi protects its file, and hides them in the plan.
import { type CheckSecrets, secretsOfChecks } from '@koi/lib/services/check-secrets';
import { checkSetting } from '@koi/lib/settings/check-setting';
import { parseDocument } from 'yaml';

/**
 * Returns the secrets of the checks in the text of a koi-service.yaml. All of an invalid check is treated as secret.
 */
export function secretsInText(text: string): CheckSecrets {
  const document = parseDocument(text, { schema: 'failsafe' });
  const status = document.errors.length === 0 ? Object(Object(document.toJS()).status) : {};
  const all = [status.master, status.standby].filter(Boolean).map((written): CheckSecrets => {
    const result = checkSetting['~standard'].validate(written);
    if (result instanceof Promise) throw new Error('the schema of a check does not wait');
    if (!result.issues) return secretsOfChecks({ master: result.value });
    return { credentials: [], values: [JSON.stringify(written)] };
  });
  return {
    credentials: all.flatMap(({ credentials }) => credentials),
    values: all.flatMap(({ values }) => values),
  };
}

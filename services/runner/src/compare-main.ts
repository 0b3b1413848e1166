// koi-compare: surveys the packages and paths that services name in `same`, and compares them with the master's.
// koi-runner starts it for each round, so that a large tree or a hanging file system delays no status and no lease.
import { readFileSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { messageOf } from '@koi/lib/base/caught-error';
import { decodeManifest } from '@koi/lib/installation/manifest';
import { withSuppliersOf } from '@koi/lib/installation/suppliers';
import { surveyInstallation } from '@koi/lib/installation/survey';
import { comparedChecks, ownChecks } from './io/installation/installation-checks.ts';
import type { SurveyOrder, SurveyResult } from './io/installation/survey-order.ts';

function carryOut({ service, scope, earlier, master, hasChecks }: SurveyOrder): SurveyResult {
  try {
    const survey = surveyInstallation(scope, earlier);
    if (survey === earlier && hasChecks) return { kind: 'unchanged' };
    const own = decodeManifest(survey.manifest);
    const model = master && {
      ...master,
      manifest: master.digest === survey.digest ? own : decodeManifest(master.manifest),
    };
    const compared = model && comparedChecks(service, withSuppliersOf(model.manifest, own), model);
    return { kind: 'surveyed', survey, own: ownChecks(own), compared };
  } catch (error) {
    return { kind: 'failed', problem: messageOf(error) };
  }
}

const orders: readonly SurveyOrder[] = deserialize(readFileSync(0));
process.stdout.write(serialize(orders.map(carryOut)));

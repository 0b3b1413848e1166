// koi-compare: surveys the packages and paths that services name in `same`, and compares them with the master's.
// koi-runner starts it for each round, so that a large tree or a hanging file system delays no status and no lease.
import { readFileSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { messageOf } from '@koi/lib/base/caught-error';
import { managedPaths } from '@koi/lib/installation/managed-paths';
import { decodeManifest } from '@koi/lib/installation/manifest';
import { mountPoints } from '@koi/lib/installation/mount-points';
import { scopeOf, withoutDifferences, withoutManaged } from '@koi/lib/installation/scope';
import { withSuppliersOf } from '@koi/lib/installation/suppliers';
import { surveyInstallation } from '@koi/lib/installation/survey';
import { placeOf } from '@koi/lib/installation/tree-walk';
import { findUnitFiles } from '@koi/lib/installation/unit-files';
import { withUnitFiles } from '@koi/lib/installation/unit-scope';
import { comparedChecks, ownChecks } from './io/installation/installation-checks.ts';
import type { SurveyOrder, SurveyResult } from './io/installation/survey-order.ts';

async function carryOut(order: SurveyOrder): Promise<SurveyResult> {
  const { service, same, differs, neighbours, earlier, master, hasChecks } = order;
  try {
    const { files, packaged } = findUnitFiles(same.units ?? [], order.packaged);
    // A standby that lacks a unit or a script learns only from the master that the file belongs to the service.
    const inherited =
      same.units && (master ? decodeManifest(master.manifest).scope.unitFiles : order.inherited);
    const named = withUnitFiles(scopeOf(service, same, []), files, inherited);
    const managed = await managedPaths(neighbours);
    const survey = surveyInstallation(named, earlier, (scope) =>
      withoutManaged(withoutDifferences(service, scope, differs), managed),
    );
    if (survey === earlier && hasChecks && packaged === order.packaged)
      return { kind: 'unchanged' };
    const own = decodeManifest(survey.manifest);
    const model = master && {
      ...master,
      manifest: master.digest === survey.digest ? own : decodeManifest(master.manifest),
    };
    const points = mountPoints(placeOf);
    const compared =
      model &&
      comparedChecks(service, withSuppliersOf(model.manifest, own), model, (point) =>
        points.has(point),
      );
    return { kind: 'surveyed', survey, packaged, inherited, own: ownChecks(own), compared };
  } catch (error) {
    return { kind: 'failed', problem: messageOf(error) };
  }
}

const orders: readonly SurveyOrder[] = deserialize(readFileSync(0));
process.stdout.write(serialize(await Promise.all(orders.map(carryOut))));

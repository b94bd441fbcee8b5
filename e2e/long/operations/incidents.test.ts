/** The guides for incidents share one installation for each kind of server. */

import { after, afterEach, before, describe } from 'node:test';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { auditLogGuide } from './audit-log.ts';
import { AuditedInstallation } from './audited-installation.ts';
import { outageGuide } from './vault-outage.ts';

afterEach(reportIfFailed);

for (const server of ['openbao', 'vault-2'] as const) {
  describe(`on ${server}`, { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
    const binary = findBinary(server);
    const installation = new AuditedInstallation();
    before(diagnosed(() => installation.start(binary)));
    after(() => installation.remove());

    auditLogGuide(installation, { isOpenBao: server === 'openbao' });
    outageGuide(installation);
  });
}

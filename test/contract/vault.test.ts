import { after, before, describe } from 'node:test';
import { systemClock, systemRandom } from '../../src/shared/base/clock.ts';
import { startVault } from '../embedded/vault-server/start-vault.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBaoPersistent } from '../support/real/openbao.ts';
import { exchange } from './vault-exchange.ts';
import { VaultFixture, type VaultUnderTest } from './vault-fixture.ts';
import { namespaceRoles } from './vault-namespace-roles.ts';
import { secrets } from './vault-secrets.ts';
import { standing } from './vault-standing.ts';

const rootToken = 'root-of-the-embedded';
const { core, http } = await startVault({ clock: systemClock, random: systemRandom, rootToken });
after(() => http.stop());
const bao = await shared(startOpenBaoPersistent());

vaultContract('the embedded Vault', {
  addr: http.url,
  rootToken,
  seal: async () => core.seal(),
  unseal: async () => core.unseal(),
});
vaultContract('OpenBao', bao);

/** The behaviour of every Vault on which a controller or an init container relies. */
function vaultContract(name: string, vault: VaultUnderTest): void {
  describe(name, () => {
    const on = new VaultFixture(vault);
    before(() => on.setUp());
    describe('the exchange', () => exchange(on));
    describe('tokens and policies', () => standing(on));
    describe('secrets', () => secrets(on));
    describe('namespace roles', () => namespaceRoles(on));
  });
}

/** An installation by `setup`, with its Vault, that the apps of a test file share. */

import assert from 'node:assert/strict';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import type { Reader } from './reader.ts';
import { existingVault, installBySetup, UPGRADE, uninstall } from './shop.ts';
import { TeamApp } from './team-app.ts';
import { deleteNamespaces } from './users.ts';

export class TeamInstallation implements AsyncDisposable {
  /** These are deleted with the installation. */
  readonly namespaces = new Set<string>();
  readonly #reader: Reader;
  #vault: OpenBao | undefined;

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  get vault(): OpenBao {
    return this.#vault ?? assert.fail('Vault has not been started');
  }

  /** Starts Vault, and installs the chart with the default intervals. */
  async install(): Promise<void> {
    this.#vault = await existingVault(this.#reader);
    await installBySetup(this.#reader);
  }

  /** Upgrades the chart, so that the leader looks for changed secrets every 5 seconds. */
  async hurryRollouts(moreFlags = ''): Promise<void> {
    await this.#reader.typed(`${UPGRADE} --set rollouts.interval=5s ${moreFlags}`);
  }

  /** Describes an app, whose namespace is deleted with the installation. It creates nothing yet. */
  app(namespace: string, kind?: string, spec?: object, target?: string): TeamApp {
    this.namespaces.add(namespace);
    return new TeamApp(this.#reader, namespace, kind, spec, target);
  }

  /** Also cleans up after an installation that failed halfway. */
  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.#vault;
    await Promise.all([
      uninstall(this.#reader),
      this.namespaces.size > 0 && deleteNamespaces(...this.namespaces),
    ]);
  }
}

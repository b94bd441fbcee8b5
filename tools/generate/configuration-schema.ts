import { configSchema } from '../chart/config-schema.ts';

export const CONFIGURATION_SCHEMA_FILE = 'docs/configuration.schema.json';

/** The JSON schema with which editors complete and check the controller's configuration file. */
export function configurationSchema(): string {
  const head = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'kubernetes-vault.yml',
  };
  return `${JSON.stringify({ ...head, ...configSchema() }, null, 2)}\n`;
}

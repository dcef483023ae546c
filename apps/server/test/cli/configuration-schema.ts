import { LOG_LEVELS, SETTING_NAMES, SETTINGS } from '../../src/cli/settings.js';
import { schemasOfOptions } from '../../src/node/options.js';

const ADDRESS = ':\\d+$';
const PORT = { type: 'integer', minimum: 1, maximum: 65_535 };

/** Returns the JSON schema of the settings file, which is in `docs/config.schema.json`. */
export function configurationSchema(): object {
  const properties = schemasOfOptions();
  /** Settings that are written differently in a file than in code, or exist only in files. */
  const others: Readonly<Record<string, object>> = {
    id: { anyOf: [properties.id, { const: 'auto' }], default: 1 },
    dataDir: { type: 'string', minLength: 1, default: './data' },
    advertise: { type: 'string', pattern: ADDRESS },
    redisAdvertise: { type: 'string', pattern: ADDRESS },
    peers: {
      description: 'the other members, each as host:port or id@host:port',
      type: 'array',
      items: { type: 'string', pattern: ADDRESS },
      maxItems: 31,
    },
    http: { anyOf: [PORT, { type: 'string', pattern: `^\\d+$|${ADDRESS}` }] },
    replaceLost: { type: 'boolean', default: false },
    logLevel: { enum: LOG_LEVELS, default: 'info' },
  };
  const size = { type: 'string', pattern: '^\\d+(\\.\\d+)? *([kKmMgG]([iI]?[bB])?|[bB])?$' };
  const described = SETTING_NAMES.map((name) => {
    const { describe, isSize } = SETTINGS[name];
    const form = others[name] ?? properties[name];
    const shape = isSize ? { anyOf: [form, size] } : form;
    return [name, { description: describe, ...(shape as object) }];
  });
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'Settings of dle-server',
    type: 'object',
    additionalProperties: false,
    properties: { $schema: { type: 'string' }, ...Object.fromEntries(described) },
  };
}

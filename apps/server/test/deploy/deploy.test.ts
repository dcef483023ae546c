/** Checks the files in `deploy` as far as possible without containers. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryFolder } from '@dle/common/test-support';
import { expect, it, onTestFinished } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { readConfiguration } from '../../src/cli/configuration.js';
import { SETTING_NAMES } from '../../src/cli/settings.js';
import { createNode } from '../../src/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';

const FOLDER = fileURLToPath(new URL('../../../../deploy/', import.meta.url));
const read = (name: string): string => readFileSync(join(FOLDER, name), 'utf8');

/** Returns the variables that a service file or an image sets. */
function variablesIn(name: string): Record<string, string> {
  const lines = read(name).match(/^(ENV |Environment=).*$/gm)!;
  return Object.fromEntries(
    lines.flatMap((line) =>
      Array.from(line.matchAll(/(DLE_\w+)=(\S+)/g), ([, variable, value]) => [variable!, value!]),
    ),
  );
}

function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version']).error === undefined;
}

interface Pod {
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
}

it('the Kubernetes files have only known fields, and dle knows all settings in them', async () => {
  const kinds: string[] = [];
  for (const document of parseAllDocuments(read('kubernetes.yaml'))) {
    const { apiVersion, kind, ...rest } = document.toJS();
    // Vite would try to resolve a template that is written into the import.
    const models = `kubernetes-models/${apiVersion}`;
    const Model = (await import(models))[kind];
    new Model({ apiVersion, kind, ...rest }).validate();
    kinds.push(kind);
    if (kind !== 'StatefulSet') continue;
    const [{ args, env }] = rest.spec.template.spec.containers as [Pod];
    const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]));
    const own = 'dle-1.dle.default.svc:9001';
    const flags = args.map((arg) => {
      const [flag, value = true] = arg
        .replaceAll('$(POD_NAMESPACE)', 'default')
        .slice(2)
        .split('=');
      const name = flag!.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
      expect(SETTING_NAMES).toContain(name);
      return [name, typeof value === 'string' ? value.replace('$(POD_NAME)', 'dle-1') : value];
    });
    const { settings, warnings } = await readConfiguration(Object.fromEntries(flags), {
      ...variablesIn('Dockerfile'),
      ...variables,
    });
    expect(warnings).toEqual([]);
    expect(settings).toMatchObject({
      id: 2,
      replaceLost: true,
      advertise: own,
      tls: 'required',
      redisPort: 6_379,
    });
  }
  expect(kinds).toEqual([
    'Service',
    'Service',
    'PodDisruptionBudget',
    'StatefulSet',
    'PersistentVolumeClaim',
    'CronJob',
  ]);
});

/** Returns the part of the Kubernetes file that has the template of the pods of `kind`. */
function workloadOf(kind: string) {
  const documents = parseAllDocuments(read('kubernetes.yaml')).map((each) => each.toJS());
  const { spec } = documents.find((document) => document.kind === kind);
  return spec.jobTemplate?.spec ?? spec;
}

it.each(['StatefulSet', 'CronJob'])('the pods of the %s meet the standard "restricted"', (kind) => {
  const { spec } = workloadOf(kind).template;
  // https://kubernetes.io/docs/concepts/security/pod-security-standards/#restricted
  const [, user] = /^USER (\d+)/m.exec(read('Dockerfile'))!;
  expect(spec.securityContext).toMatchObject({
    runAsNonRoot: true,
    runAsUser: Number(user),
    // Makes the volume writable for this user.
    fsGroup: Number(user),
    seccompProfile: { type: 'RuntimeDefault' },
  });
  expect(spec).not.toHaveProperty('hostNetwork');
  expect(spec.automountServiceAccountToken).toBe(false);
  for (const volume of spec.volumes) {
    expect(`${Object.keys(volume)}`).toMatch(/^name,(?:secret|emptyDir|persistentVolumeClaim)$/);
  }
  expect(spec.volumes).toContainEqual({ name: 'tmp', emptyDir: {} });
  for (const container of spec.containers) {
    expect(container.volumeMounts).toContainEqual({ name: 'tmp', mountPath: '/tmp' });
    expect(container.imagePullPolicy).toBe('IfNotPresent');
    expect(container.securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    });
  }
});

it('the backup job ends before the next one, and has no secret of the nodes', () => {
  const { activeDeadlineSeconds, template } = workloadOf('CronJob');
  expect(activeDeadlineSeconds).toBeLessThan(86_400);
  expect(template.spec.volumes.flatMap(({ secret }: { secret?: object }) => secret ?? [])).toEqual([
    { secretName: 'dle-tls', items: [{ key: 'ca.crt', path: 'ca.crt' }] },
    { secretName: 'dle-backup' },
  ]);
});

it.each(['dle.service', 'Dockerfile'])(
  'the settings file takes precedence over the variables of %s',
  async (name) => {
    const directory = temporaryFolder(onTestFinished);
    const config = join(directory, 'dle.json');
    const given = { dataDir: '/big/disk', host: '127.0.0.1', http: 9101 };
    writeFileSync(config, JSON.stringify(given));
    const variables = variablesIn(name);
    expect(Object.keys(variables)).not.toEqual([]);
    const { settings, warnings } = await readConfiguration({ config }, variables);
    expect(settings).toMatchObject(given);
    expect(warnings).toEqual([]);
    const { dataDir, redisPort } = (await readConfiguration({}, variables)).settings;
    expect(redisPort).toBe(6_379);
    expect(dataDir).toBe(name === 'Dockerfile' ? '/data' : '/var/lib/dle');
  },
);

it('the nodes in compose.yaml have settings that match, and one of them builds the image', async () => {
  const { services } = parse(read('compose.yaml'), { merge: true });
  const built = Object.values<object>(services).filter((service) => 'build' in service);
  expect(built).toHaveLength(1);
  const variables = variablesIn('Dockerfile');
  const all = await Promise.all(
    [services.node1, services.node2, services.node3].map(async ({ environment }) => {
      const own = Object.entries(environment).map(([name, value]) => [name, String(value)]);
      return readConfiguration({}, { ...variables, ...Object.fromEntries(own) });
    }),
  );
  expect(all.map(({ settings }) => [settings.id, settings.advertise])).toEqual([
    [1, 'node1:9001'],
    [2, 'node2:9001'],
    [3, 'node3:9001'],
  ]);
  expect(all.flatMap(({ warnings }) => warnings)).toEqual([]);
});

it('every metric in the alerts and the dashboard exists', async () => {
  const [port, http] = (await freePorts(2)) as [number, number];
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-deploy-'));
  const node = await createNode({ port, http, dataDir });
  onTestFinished(async () => {
    await node.close();
    rmSync(dataDir, { recursive: true });
  });
  const text = await (await fetch(`http://127.0.0.1:${http}/metrics`)).text();
  const known = new Set(Array.from(text.matchAll(/^# TYPE (\w+)/gm), ([, name]) => name!));
  // These metrics exist only after a backup or with TLS.
  known
    .add('dle_backup_verified_timestamp_seconds')
    .add('dle_certificate_expiry_timestamp_seconds');
  if (process.platform !== 'linux') {
    known.add('dle_open_file_descriptors').add('dle_file_descriptors_limit');
  }
  const named = `${read('alerts.yaml')}${read('grafana-dashboard.json')}`.match(/\bdle_\w+/g)!;
  expect(named.length).toBeGreaterThan(20);
  const unknown = named.filter((name) => !known.has(name.replace(/_bucket$/, '')));
  expect(unknown).toEqual([]);
});

it.runIf(isInstalled('promtool'))(
  'the alerts report the problems that they are for (needs promtool)',
  () => {
    const shown = execFileSync('promtool', ['check', 'rules', join(FOLDER, 'alerts.yaml')]);
    expect(shown.toString()).toContain('SUCCESS');
    const cases = join(import.meta.dirname, '../http/alerts.yaml');
    const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', cases]);
    expect({ status, said: `${stdout}${stderr}` }).toMatchObject({ status: 0 });
  },
);

it.runIf(isInstalled('systemd-analyze'))(
  'systemd accepts the unit file (needs systemd-analyze)',
  () => {
    const unit = join(FOLDER, 'dle.service');
    const { status, stderr } = spawnSync('systemd-analyze', ['verify', unit]);
    expect(
      stderr
        .toString()
        .split('\n')
        .filter((line) => line.includes('dle.service')),
    ).toEqual([]);
    expect(status).toBe(0);
  },
);

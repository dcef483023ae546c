// A database adapter for better-auth. Each model is a table, with the indexes of its schema.
//
//   node better-auth.ts
import { betterAuth } from 'better-auth';
import { type CleanedWhere, createAdapterFactory } from 'better-auth/adapters';
import { type Client, DELETE_KEY, open } from 'dle';

// biome-ignore lint/suspicious/noExplicitAny: the fields come from plugins
type Row = Record<string, any>;
type Query = { model: string; where?: CleanedWhere[] | undefined };

function meets(row: Row, { field, operator = 'eq', value, mode }: CleanedWhere): boolean {
  const plain = (one: Row[string]): Row[string] => {
    if (typeof one === 'string' && mode === 'insensitive') return one.toLowerCase();
    return Array.isArray(one) ? one.map(plain) : (one?.valueOf() ?? null);
  };
  const [found, given] = [plain(row[field]), plain(value)];
  if (operator === 'eq' || operator === 'ne') return (found === given) === (operator === 'eq');
  if (operator === 'in' || operator === 'not_in')
    return given.includes(found) === (operator === 'in');
  if (found === null) return false;
  if (operator === 'contains') return found.includes(given);
  if (operator === 'starts_with') return found.startsWith(given);
  if (operator === 'ends_with') return found.endsWith(given);
  return { lt: found < given, lte: found <= given, gt: found > given, gte: found >= given }[
    operator
  ];
}

function matches(row: Row, where: CleanedWhere[] = []): boolean {
  const { AND = [], OR } = Object.groupBy(where, ({ connector }) => connector ?? 'AND');
  return AND.every((test) => meets(row, test)) && (OR?.some((test) => meets(row, test)) ?? true);
}

export const dleAdapter = (db: Client) =>
  createAdapterFactory({
    config: {
      adapterId: 'dle',
      supportsJSON: true,
      supportsArrays: true,
      supportsNumericIds: false,
    },
    adapter: ({ schema, getDefaultModelName, getFieldName }) => {
      const openTable = (model: string) => {
        const [indexes, unique]: Record<string, string[]>[] = [{}, {}];
        for (const [field, kind] of Object.entries(schema[getDefaultModelName(model)]!.fields)) {
          const name = kind.fieldName ?? field;
          if (kind.unique) unique![name] = [name];
          else if (kind.index || kind.references) indexes![name] = [name];
        }
        return db.table(model, { key: ['id'], indexes: indexes!, unique: unique! });
      };
      const tables = new Map<string, Awaited<ReturnType<typeof openTable>>>();
      const tableOf = async (model: string) =>
        tables.get(model) ?? tables.getOrInsert(model, await openTable(model));

      /** Reads by the key or an index if a test allows that, and otherwise the whole table. */
      async function* find({ model, where = [] }: Query): AsyncGenerator<Row> {
        const table = await tableOf(model);
        const from = (field: string) => (field === 'id' ? table : table.by[field]);
        const exact = where.find(
          ({ field, operator, connector, mode, value }) =>
            from(field) &&
            operator === 'eq' &&
            connector === 'AND' &&
            mode !== 'insensitive' &&
            value,
        );
        const rows = exact ? from(exact.field)!.range([exact.value]) : table.range();
        for await (const row of rows) if (matches(row, where)) yield row;
      }

      /** Changes up to `most` rows. Each is tested again in the commit that changes it. */
      async function change(
        query: Query,
        to: (row: Row) => Row | typeof DELETE_KEY,
        most = Infinity,
      ) {
        const table = await tableOf(query.model);
        const changed: Row[] = [];
        for await (const { id } of find(query)) {
          const result = await db.transact(async (tx) => {
            const row = await tx.get(table, id);
            if (!row || !matches(row, query.where)) return undefined;
            return (await tx.update(table, id, to)) ?? row;
          });
          if (result && changed.push(result) === most) break;
        }
        return changed;
      }

      const selected = (model: string, row: Row, select: string[] | undefined): Row => {
        const names = select?.map((field) => getFieldName({ model, field })) ?? [];
        return names.length > 0 ? Object.fromEntries(names.map((name) => [name, row[name]])) : row;
      };
      const first = (rows: Row[]) => (rows[0] ?? null) as never;

      return {
        create: async ({ model, data }) =>
          (await (await tableOf(model)).insert(data)).value as never,
        count: async (query) => (await Array.fromAsync(find(query))).length,
        async findOne({ select, ...query }) {
          for await (const row of find(query)) return selected(query.model, row, select) as never;
          return null;
        },
        async findMany({ sortBy, offset = 0, limit, select, ...query }) {
          const rows = await Array.fromAsync(find(query));
          if (sortBy) {
            const name = getFieldName({ model: query.model, field: sortBy.field });
            const sign = sortBy.direction === 'desc' ? -1 : 1;
            rows.sort((a, b) => sign * (Number(a[name] > b[name]) - Number(a[name] < b[name])));
          }
          const page = rows.slice(offset, offset + limit);
          return page.map((row) => selected(query.model, row, select) as never);
        },
        update: async ({ update, ...query }) =>
          query.where.length > 0
            ? first(await change(query, (row) => ({ ...row, ...update }), 1))
            : null,
        updateMany: async ({ update, ...query }) =>
          (await change(query, (row) => ({ ...row, ...update }))).length,
        async delete(query) {
          if (query.where.length > 0) await change(query, () => DELETE_KEY, 1);
        },
        deleteMany: async (query) => (await change(query, () => DELETE_KEY)).length,
        consumeOne: async (query) => first(await change(query, () => DELETE_KEY, 1)),
        async incrementOne({ increment, set, ...query }) {
          const sums = (row: Row) =>
            Object.entries(increment).map(([name, by]) => [name, (row[name] ?? 0) + by]);
          return first(
            await change(query, (row) => ({ ...row, ...Object.fromEntries(sums(row)), ...set }), 1),
          );
        },
      };
    },
  });

if (import.meta.main) {
  await using db = await open(process.env.DB ?? './data/auth');
  const { api } = betterAuth({
    database: dleAdapter(db),
    baseURL: 'http://localhost',
    emailAndPassword: { enabled: true },
  });
  const body = { name: 'Ada', email: 'ada@example.com', password: 'only an example' };
  await api.signUpEmail({ body }).catch((error) => console.log(error.message));
  console.log('signed in:', (await api.signInEmail({ body })).user.name);
}

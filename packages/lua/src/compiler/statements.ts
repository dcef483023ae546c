import { assign } from '../runtime/operations.js';
import { BREAK, isTrue, NO_VALUES, type Value } from '../runtime/values.js';
import type {
  Assignment,
  Block,
  Branch,
  Expression,
  Statement,
  Target,
  Variable,
} from '../syntax/tree.js';
import { compileCall, compileList, compileTailCall, isOpen, ONE_NIL } from './calls.js';
import { type Context, describe, type Evaluate, type Execute } from './context.js';
import { compileFor, compileForIn, compileWhile } from './loops.js';
import { initialize, isBoxed, slotOf, writeVariable } from './variables.js';

export function compileBlock(context: Context, block: Block): Execute {
  if (block.length > 1) context.enter();
  const statements = block.map((statement) => {
    context.enter();
    return context.leave(compileStatement(context, statement));
  });
  if (statements.length <= 1) return statements[0] ?? (() => undefined);
  return context.leave((frame) => {
    for (let at = 0; at < statements.length; at++) {
      const completion = statements[at]!(frame);
      if (completion !== undefined) return completion;
    }
    return undefined;
  });
}

function compileStatement(context: Context, node: Statement): Execute {
  switch (node.kind) {
    case 'call': {
      context.enter();
      return discard(context.leave(compileCall(context, node, false)));
    }
    case 'declare':
      return compileDeclaration(context, node.variables, node.values);
    case 'declareFunction':
      return discard(context.closure(node.body, node.variable));
    case 'assign':
      return compileAssignment(context, node);
    case 'do':
      return context.block(node.block);
    case 'if':
      return compileIf(context, node.branches, node.otherwise);
    case 'while':
    case 'repeat':
      return compileWhile(context, node, node.kind === 'while');
    case 'for':
      return compileFor(context, node);
    case 'forIn':
      return compileForIn(context, node);
    case 'return':
      return compileReturn(context, node.values);
    case 'break':
      return () => BREAK;
  }
}

function discard(run: Execute): Execute {
  return (frame) => {
    run(frame);
    return undefined;
  };
}

function compileIf(context: Context, branches: readonly Branch[], otherwise: Block): Execute {
  const conditions = branches.map(({ condition }) => context.expression(condition));
  const blocks = branches.map(({ block }) => context.block(block));
  const last = otherwise.length === 0 ? undefined : context.block(otherwise);
  if (branches.length === 1) {
    const [condition, block] = [conditions[0]!, blocks[0]!];
    return (frame) => (isTrue(condition(frame)) ? block(frame) : last?.(frame));
  }
  return (frame) => {
    for (let at = 0; at < conditions.length; at++) {
      if (isTrue(conditions[at]!(frame))) return blocks[at]!(frame);
    }
    return last?.(frame);
  };
}

function compileReturn(context: Context, values: readonly Expression[]): Execute {
  const [only] = values;
  if (only === undefined) return () => NO_VALUES;
  if (values.length === 1 && only.kind === 'call') return compileTailCall(context, only);
  if (values.length > 1 || isOpen(only)) return compileList(context, values);
  const value = context.expression(only);
  return (frame) => value(frame) ?? ONE_NIL;
}

function compileDeclaration(
  context: Context,
  variables: readonly Variable[],
  nodes: readonly Expression[],
): Execute {
  if (variables.length === 1 && nodes.length === 1 && !isBoxed(variables[0]!)) {
    return storeInSlot(slotOf(variables[0]!), context.expression(nodes[0]!));
  }
  const stores = variables.map(initialize);
  const list = compileList(context, nodes);
  context.cost += stores.length * 5;
  return (frame) => {
    const values = list(frame);
    for (let at = 0; at < stores.length; at++) stores[at]!(frame, values[at]);
    return undefined;
  };
}

function storeInSlot(slot: number, value: Evaluate): Execute {
  return (frame) => {
    frame[slot] = value(frame);
    return undefined;
  };
}

function compileAssignment(context: Context, { targets, values, line }: Assignment): Execute {
  if (targets.length === 1 && values.length === 1) {
    const target = targets[0]!;
    const value = context.expression(values[0]!);
    if (!('variable' in target)) {
      const { object, key, site } = placeOf(context, target, line);
      return (frame) => {
        assign(object(frame), key(frame), value(frame), site);
        return undefined;
      };
    }
    if (!isBoxed(target.variable)) return storeInSlot(slotOf(target.variable), value);
    const store = writeVariable(context, target.variable);
    return (frame) => {
      store(frame, value(frame));
      return undefined;
    };
  }
  // All tables, keys and values are evaluated first. Then Lua assigns from the right.
  const places = targets.map((target) =>
    'variable' in target ? writeVariable(context, target.variable) : placeOf(context, target, line),
  );
  const list = compileList(context, values);
  context.cost += places.length * 20;
  return (frame) => {
    const pending: Value[] = [];
    for (const place of places) {
      if (typeof place !== 'function') pending.push(place.object(frame), place.key(frame));
    }
    const results = list(frame);
    for (let at = places.length - 1; at >= 0; at--) {
      const place = places[at]!;
      if (typeof place === 'function') {
        place(frame, results[at]);
      } else {
        const key = pending.pop();
        assign(pending.pop(), key, results[at], place.site);
      }
    }
    return undefined;
  };
}

function placeOf(context: Context, target: Exclude<Target, { variable: Variable }>, line: number) {
  if (target.kind === 'global') {
    const { table } = context.globals;
    return { object: () => table, key: () => target.name, site: context.site(line) };
  }
  return {
    object: context.expression(target.object),
    key: context.expression(target.key),
    site: context.site(line, describe(target.object)),
  };
}

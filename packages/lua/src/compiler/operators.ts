import { LONG_STRING } from '../runtime/budget.js';
import {
  calculate,
  concatenate,
  equals,
  isAtMost,
  isLess,
  modulo,
  power,
} from '../runtime/operations.js';
import { isTrue } from '../runtime/values.js';
import type { Binary, Expression } from '../syntax/tree.js';
import { type Context, describe, type Evaluate } from './context.js';

/** Each operator has a closure of its own, so that JavaScript optimizes each for its operands. */
export function compileBinary(context: Context, node: Binary): Evaluate {
  const site = context.site(node.line, describe(node.left), describe(node.right));
  const left = context.expression(node.left);
  const right = context.expression(node.right);
  switch (node.operator) {
    case 'and':
      return (frame) => {
        const value = left(frame);
        return isTrue(value) ? right(frame) : value;
      };
    case 'or':
      return (frame) => {
        const value = left(frame);
        return isTrue(value) ? value : right(frame);
      };
    case '==':
    case '~=': {
      const expected = node.operator === '==';
      if (!isShortConstant(node.right)) {
        return (frame) => equals(left(frame), right(frame), site) === expected;
      }
      const constant = context.known(node.right);
      return (frame) => (left(frame) === constant) === expected;
    }
    case '<':
      return (frame) => isLess(left(frame), right(frame), site);
    case '<=':
      return (frame) => isAtMost(left(frame), right(frame), site);
    case '>':
      return (frame) => {
        const a = left(frame);
        return isLess(right(frame), a, site);
      };
    case '>=':
      return (frame) => {
        const a = left(frame);
        return isAtMost(right(frame), a, site);
      };
    case '..':
      return (frame) => concatenate(left(frame), right(frame), site);
    case '+':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a + b;
        return calculate('__add', a, b, site);
      };
    case '-':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a - b;
        return calculate('__sub', a, b, site);
      };
    case '*':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a * b;
        return calculate('__mul', a, b, site);
      };
    case '/':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return a / b;
        return calculate('__div', a, b, site);
      };
    case '%':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return modulo(a, b);
        return calculate('__mod', a, b, site);
      };
    case '^':
      return (frame) => {
        const a = left(frame);
        const b = right(frame);
        if (typeof a === 'number' && typeof b === 'number') return power(a, b);
        return calculate('__pow', a, b, site);
      };
  }
}

function isShortConstant(node: Expression): boolean {
  if (node.kind !== 'constant') return false;
  return typeof node.value !== 'string' || node.value.length < LONG_STRING;
}

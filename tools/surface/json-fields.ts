/**
 * Finds the fields of a JSON output with the type checker, so that those of rare states count too. Where a type says only
 * `object` or `unknown`, it follows the value through the source to where it is made.
 */
import * as ast from "typescript/unstable/ast";
import { type Checker, SignatureKind, type Type, TypeFlags } from "typescript/unstable/sync";

/** The arguments of the calls that were followed, by the position of their parameter. */
type Bindings = ReadonlyMap<string, ast.Node>;

/** The kind of a value about which nothing is known. */
export const opaque = "any";
const maxCalls = 12;
const placeOf = (node: ast.Node): string => `${node.getSourceFile().fileName}:${node.pos}`;

export class JsonFields {
  readonly #checker: Checker;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  /**
   * One line for each kind of value, such as `.members[].state string`, and one for each word that a field is limited to.
   * `[]` stands for the items of a list, and `{}` for the values of a map. A function stands for its result.
   */
  of(node: ast.Node, path: string, bound: Bindings = new Map(), calls = 0): string[] {
    const follow = (next: ast.Node, at = path): string[] => this.of(next, at, bound, calls);
    if (ast.isArrowFunction(node)) return resultsOf(node).flatMap((result) => follow(result));
    const type = this.#checker.getTypeAtLocation(node);
    const typed = type === undefined ? [`${path} ${opaque}`] : this.#ofType(type, path, []);
    const known = typed.filter((line) => !line.endsWith(` ${opaque}`));
    // The type of an object does not show that an `object` was spread into it, so each one is looked into.
    const isComplete = known.length === typed.length && !ast.isObjectLiteralExpression(node);
    if (isComplete || calls > maxCalls) return typed;
    if (ast.isObjectLiteralExpression(node)) {
      return node.properties.flatMap((property) => {
        if (ast.isSpreadAssignment(property)) {
          return follow(property.expression).filter((line) => !line.startsWith(`${path} `));
        }
        const value = ast.isPropertyAssignment(property) ? property.initializer : property;
        return follow(value, `${path}.${property.name.getText()}`);
      });
    }
    const followed = ast.isCallExpression(node)
      ? this.#ofCall(node, path, bound, calls + 1)
      : this.#sourcesOf(node, bound).flatMap((source) => this.of(source, path, bound, calls + 1));
    return followed.length > 0 ? [...known, ...followed] : typed;
  }

  /** The expressions whose value `node` may have. */
  #sourcesOf(node: ast.Node, bound: Bindings): readonly ast.Node[] {
    if (ast.isParenthesizedExpression(node) || ast.isAwaitExpression(node))
      return [node.expression];
    if (ast.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
    if (ast.isBinaryExpression(node)) {
      return node.operatorToken.getText() === "&&" ? [node.right] : [node.left, node.right];
    }
    const declaration = this.#declarationOf(node);
    if (declaration === undefined) return [];
    if (ast.isVariableDeclaration(declaration)) return [declaration.initializer ?? []].flat();
    return [bound.get(placeOf(declaration)) ?? []].flat();
  }

  #declarationOf(node: ast.Node): ast.Node | undefined {
    const symbol = ast.isShorthandPropertyAssignment(node)
      ? this.#checker.getShorthandAssignmentValueSymbol(node)
      : this.#checker.getSymbolAtLocation(node);
    return symbol?.valueDeclaration?.resolve();
  }

  #ofCall(call: ast.CallExpression, path: string, bound: Bindings, calls: number): string[] {
    const { expression: callee, arguments: args } = call;
    const method = ast.isPropertyAccessExpression(callee) ? callee.name.getText() : "";
    if (method === "map" && args[0] !== undefined)
      return this.of(args[0], `${path}[]`, bound, calls);
    const target = this.#checker.getResolvedSignature(call)?.declaration?.resolve();
    if (target === undefined) return [];
    const inner = new Map(bound);
    for (const [index, parameter] of ((target as ast.ArrowFunction).parameters ?? []).entries()) {
      if (args[index] !== undefined) inner.set(placeOf(parameter), args[index]);
    }
    // A function of an interface has no body. The objects of its file that have the property implement it.
    const results = ast.isFunctionTypeNode(target)
      ? findAll(target.getSourceFile(), ast.isPropertyAssignment)
          .filter(({ name }) => name.getText() === method)
          .map(({ initializer }) => initializer)
      : resultsOf(target);
    return results.flatMap((result) => this.of(result, path, inner, calls));
  }

  #ofType(type: Type, path: string, around: readonly number[]): string[] {
    if (around.includes(type.id)) return [];
    const inner = (next: Type | undefined, at: string): string[] =>
      next === undefined ? [] : this.#ofType(next, at, [...around, type.id]);
    if (type.isUnionType()) return type.getTypes().flatMap((type) => inner(type, path));
    // A sentence is for people, and its wording may change.
    if (type.isStringLiteralType() && /^[\w-]+$/.test(type.value)) {
      return [`${path} string`, `${path} "${type.value}"`];
    }
    const parts = type.isIntersectionType() ? type.getTypes() : [type];
    const plain = plainKinds.find(([flags]) => parts.some((part) => (part.flags & flags) !== 0));
    if (plain !== undefined) return plain[1] === "" ? [] : [`${path} ${plain[1]}`];
    return this.#ofObject(type, path, inner);
  }

  #ofObject(
    type: Type,
    path: string,
    inner: (next: Type | undefined, at: string) => string[],
  ): string[] {
    const checker = this.#checker;
    if (type.isTypeReference()) {
      const isList = checker.isArrayLikeType(type);
      if (isList || type.getSymbol()?.name === "Promise") {
        const at = isList ? `${path}[]` : path;
        return checker.getTypeArguments(type).flatMap((arg) => inner(arg, at));
      }
    }
    const [signature] = checker.getSignaturesOfType(type, SignatureKind.Call);
    if (signature !== undefined) return inner(checker.getReturnTypeOfSignature(signature), path);
    const properties = checker.getPropertiesOfType(type);
    const types = checker.getTypeOfSymbol(properties);
    return [
      ...properties.flatMap(({ name }, index) => inner(types[index], `${path}.${name}`)),
      ...checker
        .getIndexInfosOfType(type)
        .flatMap(({ valueType }) => inner(valueType, `${path}{}`)),
    ];
  }
}

/** Values without a name do not appear in JSON. */
const plainKinds: readonly (readonly [flags: number, name: string])[] = [
  [TypeFlags.StringLike, "string"],
  [TypeFlags.NumberLike, "number"],
  [TypeFlags.BooleanLike, "boolean"],
  [TypeFlags.Null, "null"],
  [TypeFlags.Undefined | TypeFlags.Void | TypeFlags.Never, ""],
  [TypeFlags.Any | TypeFlags.Unknown | TypeFlags.NonPrimitive, opaque],
];

/** The expressions that a function returns. */
function resultsOf(target: ast.Node): readonly ast.Node[] {
  const { body } = target as Partial<ast.ArrowFunction>;
  if (body === undefined) return [];
  if (!ast.isBlock(body)) return [body];
  const returns = findAll(body, ast.isReturnStatement, (node) => !ast.isArrowFunction(node));
  return returns.flatMap(({ expression }) => expression ?? []);
}

export function findAll<T extends ast.Node>(
  root: ast.Node,
  isWanted: (node: ast.Node) => node is T,
  isEntered: (node: ast.Node) => boolean = () => true,
): T[] {
  const found: T[] = [];
  const visit = (node: ast.Node): void => {
    if (isWanted(node)) found.push(node);
    if (isEntered(node)) node.forEachChild(visit);
  };
  root.forEachChild(visit);
  return found;
}

/** Evaluates one rule in CEL with the types and the error messages of Kubernetes. */
import { Duration, Environment } from "@marcbachmann/cel-js/evaluator";
import { isRecord, type Json, parseDuration } from "../../base/index.ts";
import { fieldSchema, type Schema } from "./schema.ts";

/** Whether the rule holds. Throws if a field is missing or a type is wrong. */
type Rule = (self: Json, oldSelf: Json | undefined, schema: Schema) => boolean;

const environment = new Environment()
  .registerVariable("self", "dyn")
  .registerVariable("oldSelf", "dyn")
  .registerFunction("goDuration(string): google.protobuf.Duration", durationOf);

const compiled = new Map<string, Rule | undefined>();

/** Undefined for a rule that is not CEL, or that needs one of the libraries that Kubernetes adds to it. */
export function compileRule(text: string): Rule | undefined {
  if (!compiled.has(text)) compiled.set(text, compile(text));
  return compiled.get(text);
}

function compile(text: string): Rule | undefined {
  // The library's own `duration` cannot be replaced. Unlike the API server it refuses "0", and accepts "s".
  const source = text.replace(/\bduration\(/g, "goDuration(");
  if (!environment.check(source).valid) return undefined;
  const evaluate = environment.parse(source);
  return (self, oldSelf, schema) => {
    try {
      return evaluate({ self: typed(self, schema), oldSelf: typed(oldSelf, schema) }) === true;
    } catch (error) {
      // The summary lacks the excerpt of the rule. Go's messages begin in lower case.
      const { message, summary = message } = error as Error & { summary?: string };
      throw new Error(
        summary.replace(/^\w/, (first) => first.toLowerCase()),
        { cause: error },
      );
    }
  };
}

function durationOf(text: string): Duration {
  const nanoseconds = parseDuration(text);
  if (nanoseconds === undefined) {
    throw new Error("type conversion error from 'string' to 'google.protobuf.Duration'");
  }
  return new Duration(nanoseconds / 1_000_000_000n, Number(nanoseconds % 1_000_000_000n));
}

/** CEL does not mix integers with doubles, and the library takes only a bigint for an integer. */
function typed(value: Json | undefined, schema: Schema | undefined): unknown {
  if (Array.isArray(value)) return value.map((item) => typed(item, schema?.items));
  if (!isRecord(value)) {
    const isInteger = Number.isInteger(value) && schema?.type !== "number";
    return isInteger ? BigInt(value as number) : value;
  }
  return new Map(
    Object.entries(value).map(([key, field]) => [key, typed(field, fieldSchema(schema, key))]),
  );
}

/** The table of kinds agrees with the definitions that are installed. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { apiVersionOf, type Kind, resourceOf } from "../kube/index.ts";
import { customResourceDefinitions } from "./index.ts";

it("CRD-1: the programs reach each custom resource at its stored version", () => {
  assert.equal(customResourceDefinitions.length, 9);
  for (const { spec } of customResourceDefinitions) {
    const { group, names, versions } = spec;
    const version = versions.find(({ storage }) => storage)?.name;
    const kind = names.kind as Kind;
    assert.deepEqual(resourceOf(kind), { group, version, plural: names.plural });
    assert.equal(apiVersionOf(kind), `${group}/${version}`);
  }
});

/** Community: names for BGP communities, which make advertisements readable (CRD-17). */
import { definition } from "./definition.ts";
import { empty, listField, record, textField } from "./fields.ts";

const alias = record("A name and what it stands for.", {
  name: textField("The name by which BGPAdvertisements speak of the community."),
  value: textField("The community: 65000:1, or large:65000:1:2."),
});

export const community = definition("Community", "communities", [
  {
    description: "Names for BGP communities.",
    spec: record("The names.", { communities: listField(alias, "Names and what they stand for.") }),
    status: empty("Nothing yet."),
  },
]);

//! Compares decisions with those of Kafka's `StandardAuthorizer`, which interop/security/authorization/RandomAcls.java has written
//! to a file: `KLAMM_ACL_DECISIONS`, or the sample in `data`. Its lines have fields separated by tabs:
//!
//! ```text
//! network  text, "valid" or Kafka's message
//! set      allow.everyone.if.no.acl.found, the super user; begins without ACLs
//! add      id, resource type, pattern type, name, principal, host, operation, permission
//! remove   id
//! ask      principal, address, operation, resource type, name; allowed; allowed on some resource of the type
//! select   resource type, pattern type, name, principal, host, operation, permission; the selected ids
//! ```

use std::collections::BTreeMap;

use klamm_base::Uuid;
use klamm_security::acl::{
    Acl, AclFilter, AclIndex, Network, Operation, PatternFilter, PatternType, Permission, Policy, Requester,
    ResourcePattern, ResourceType,
};

const SAMPLE: &str = include_str!("data/kafka-4.4.0-acl-decisions.tsv");

#[derive(Default)]
struct Set<'a> {
    policy: Policy,
    index: AclIndex,
    acls: BTreeMap<u64, Acl<'a>>,
}

#[test]
fn decisions_equal_those_of_kafka() {
    let file =
        std::env::var_os("KLAMM_ACL_DECISIONS").map(|path| std::fs::read_to_string(path).expect("a file"));
    let (mut set, mut sets, mut verdicts) = (Set::default(), 0, BTreeMap::<String, usize>::new());
    for (number, line) in file.as_deref().unwrap_or(SAMPLE).lines().enumerate() {
        let fields: Vec<&str> = line.split('\t').collect();
        let (ours, kafkas) = match fields[..] {
            ["network", text, message] => (
                Network::parse(text).map_or_else(|fault| fault.to_string(), |_| "valid".into()),
                message.to_owned(),
            ),
            ["ask", ref question @ .., is_allowed, is_some_allowed] => {
                let kafkas = format!("{is_allowed} {is_some_allowed}");
                *verdicts.entry(kafkas.clone()).or_default() += 1;
                (set.ask(question), kafkas)
            }
            ["select", ref filter @ .., ids] => (set.select(filter), ids.to_owned()),
            _ => {
                sets += usize::from(fields[0] == "set");
                set.change(&fields);
                continue;
            }
        };
        assert_eq!(ours, kafkas, "line {}: {line}\n{:?}\n{:#?}", number + 1, set.policy, set.acls);
    }
    println!("{sets} sets; questions by \"allowed, allowed on some resource\": {verdicts:?}");
    assert_eq!(verdicts.len(), 4, "every combination of answers occurs");
}

impl<'a> Set<'a> {
    fn change(&mut self, fields: &[&'a str]) {
        match *fields {
            ["set", allows, super_user] => {
                let policy = Policy {
                    super_users: [super_user.to_owned()].into(),
                    allows_without_acl: allows == "true",
                    reserved: Vec::new(),
                };
                *self = Set { policy, ..Set::default() };
            }
            ["add", id, resource_type, pattern_type, name, principal, host, operation, permission] => {
                let pattern = ResourcePattern {
                    resource_type: ResourceType::from_code(code(resource_type)).expect("a resource type"),
                    pattern_type: PatternType::from_code(code(pattern_type)).expect("a pattern type"),
                    name,
                };
                let operation = Operation::from_code(code(operation)).expect("an operation");
                let permission = Permission::from_code(code(permission)).expect("a permission");
                let (id, acl) =
                    (id.parse().expect("an id"), Acl { pattern, principal, host, operation, permission });
                self.acls.insert(id, acl);
                self.index.insert(Uuid::from_halves(1, id), acl);
            }
            ["remove", id] => {
                let id = id.parse().expect("an id");
                self.index.remove(Uuid::from_halves(1, id), self.acls.remove(&id).expect("added before"));
            }
            _ => panic!("unknown line: {fields:?}"),
        }
    }

    fn ask(&self, question: &[&str]) -> String {
        let [principal, address, operation, resource_type, name] = *question else { panic!("{question:?}") };
        let client = Requester { principal, address: address.parse().expect("an address") };
        let operation = Operation::from_code(code(operation)).expect("an operation");
        let resource_type = ResourceType::from_code(code(resource_type)).expect("a resource type");
        let is_allowed = self.policy.decide(&self.index, client, operation, (resource_type, name)).allows();
        format!("{is_allowed} {}", self.policy.allows_any(&self.index, client, operation, resource_type))
    }

    fn select(&self, filter: &[&str]) -> String {
        let [resource_type, pattern_type, name, principal, host, operation, permission] = *filter else {
            panic!("{filter:?}")
        };
        let [name, principal, host] = [name, principal, host].map(|text| (text != "null").then_some(text));
        let filter = AclFilter {
            resource_type: ResourceType::from_code(code(resource_type)),
            name,
            pattern: match PatternType::from_code(code(pattern_type)) {
                Some(pattern_type) => PatternFilter::Exactly(pattern_type),
                None if pattern_type == "2" => PatternFilter::Match,
                None => PatternFilter::Any,
            },
            principal,
            host,
            operation: Operation::from_code(code(operation)),
            permission: Permission::from_code(code(permission)),
        };
        let mut ids: Vec<u64> = self.index.select(&filter).iter().map(|(id, _)| id.halves().1).collect();
        ids.sort_unstable();
        format!("{ids:?}").replace(' ', "")
    }
}

fn code(text: &str) -> i8 {
    text.parse().expect("a number")
}

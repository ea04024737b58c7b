//! Polls of a registry in memory, which imitates the products that differ.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::task::{Context, Poll, Waker};

use klamm_base::percent::decode;
use serde_json::{Value, json};

use super::*;
use crate::fault::Fault;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Product {
    Apicurio,
    Confluent,
    Karapace,
    Redpanda,
}

const PRODUCTS: [Product; 4] = [Product::Apicurio, Product::Confluent, Product::Karapace, Product::Redpanda];

struct Source {
    product: Product,
    /// Each version, and whether it is deleted.
    versions: BTreeMap<(String, i64), (Value, bool)>,
    configs: BTreeMap<String, Value>,
    highest_id: i64,
    requests: Vec<String>,
    /// Runs before each request.
    meanwhile: fn(&mut Source, &str),
}

impl Source {
    fn add(&mut self, subject: &str, version: i64, id: i64) {
        let schema = json!({"type": "fixed", "name": format!("f{id}"), "size": 1}).to_string();
        let value = json!({"subject": subject, "version": version, "id": id, "schema": schema});
        self.versions.insert((subject.to_owned(), version), (value, false));
        self.highest_id = self.highest_id.max(id);
    }

    fn version(&mut self, subject: &str, version: i64) -> &mut (Value, bool) {
        self.versions.get_mut(&(subject.to_owned(), version)).unwrap()
    }

    /// What Apicurio answers differently.
    fn answer_of_apicurio(&self, target: &str) -> Option<Value> {
        let path = target.split_once('?').map_or(target, |(path, _)| path);
        let with_id = |id: &str| {
            let id = id.parse::<i64>().unwrap();
            self.versions.values().map(|(value, _)| value).filter(move |value| value["id"] == id)
        };
        let text = |value: &Value| json!({"schema": value["schema"]});
        let is_live =
            |name: &str| self.versions.iter().any(|(at, it)| at.0 == decode(name).unwrap() && !it.1);
        match Vec::from_iter(path.split('/').skip(1))[..] {
            ["schemas"] => Some(self.versions.values().map(|(value, _)| text(value)).collect()),
            ["schemas", "ids", id] => with_id(id).next().map(text),
            ["schemas", "ids", id, "versions"] => Some(with_id(id).cloned().collect()),
            ["subjects", name, "versions", _] if !is_live(name) => None,
            ["config", _] => self.answer(target).or_else(|| Some(json!({"compatibilityLevel": "NONE"}))),
            _ => self.answer(target),
        }
    }

    fn answer(&self, target: &str) -> Option<Value> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let query: BTreeMap<&str, &str> = query.split('&').filter_map(|pair| pair.split_once('=')).collect();
        let is_inverted = self.product == Product::Karapace && path == "/schemas";
        let with_deleted = (query.get("deleted") == Some(&"true")) != is_inverted;
        let visible = self.versions.iter().filter(|(_, (_, is_deleted))| with_deleted || !is_deleted);
        let page = |items: Vec<Value>| match self.product {
            Product::Confluent => {
                items.into_iter().skip(query["offset"].parse().unwrap()).take(1_000).collect()
            }
            _ => Value::Array(items),
        };
        let segments: Vec<String> = path.split('/').skip(1).map(|it| decode(it).unwrap()).collect();
        match Vec::from_iter(segments.iter().map(String::as_str))[..] {
            ["subjects"] => {
                let configured = self.configs.keys().filter(|_| self.product == Product::Karapace);
                let names = visible.map(|((subject, _), _)| subject).chain(configured);
                let names: BTreeSet<&str> = names.map(String::as_str).collect();
                Some(page(names.into_iter().map(Value::from).collect()))
            }
            ["subjects", name, "versions"] => {
                let numbers: Vec<i64> = visible.filter(|(at, _)| at.0 == name).map(|(at, _)| at.1).collect();
                (!numbers.is_empty()).then(|| json!(numbers))
            }
            ["subjects", name, "versions", number] => {
                Some(self.versions.get(&(name.to_owned(), number.parse().ok()?))?.0.clone())
            }
            ["config"] => Some(json!({"compatibilityLevel": "FULL"})),
            ["config", scope] => self.configs.get(scope).cloned(),
            ["schemas", "ids", _] if self.product == Product::Redpanda => Some(json!({})),
            ["schemas", "ids", _] => Some(json!({"maxId": self.highest_id})),
            ["schemas"] if self.product != Product::Redpanda => {
                Some(page(visible.map(|(_, (value, _))| value.clone()).collect()))
            }
            _ => None,
        }
    }
}

impl SourceRegistry for Mutex<Source> {
    fn url(&self) -> &str {
        match self.lock().unwrap().product {
            Product::Apicurio => "http://source/apis/ccompat/v7",
            _ => "http://source",
        }
    }

    fn get<'a>(&'a self, path: &'a str) -> PendingAnswer<'a> {
        let mut source = self.lock().unwrap();
        (source.meanwhile)(&mut source, path);
        source.requests.push(path.to_owned());
        let body = match source.product {
            Product::Apicurio => source.answer_of_apicurio(path),
            _ => source.answer(path),
        };
        let answer =
            Answer { status: if body.is_some() { 200 } else { 404 }, body: body.unwrap_or_default() };
        Box::pin(std::future::ready(Ok(answer)))
    }
}

struct Link {
    source: Mutex<Source>,
    poller: Poller,
    copy: SchemaCopy,
}

impl Link {
    fn to(product: Product) -> Link {
        let source = Source {
            product,
            versions: BTreeMap::new(),
            configs: BTreeMap::new(),
            highest_id: 0,
            requests: Vec::new(),
            meanwhile: |_, _| {},
        };
        Link { source: Mutex::new(source), poller: Poller::default(), copy: SchemaCopy::default() }
    }

    fn source(&mut self) -> &mut Source {
        self.source.get_mut().unwrap()
    }

    fn poll(&mut self, depth: Depth) -> Result<Vec<Record>, Fault> {
        self.source().requests.clear();
        let mut poll = Box::pin(self.poller.poll(&self.source, &self.copy, depth));
        let Poll::Ready(snapshot) = poll.as_mut().poll(&mut Context::from_waker(Waker::noop())) else {
            panic!("the source answers at once")
        };
        drop(poll);
        let records = plan(&self.copy, &snapshot?.unwrap_or_default())?;
        for record in &records {
            self.copy.replay(record.key.as_bytes(), record.value.as_ref().map(String::as_bytes));
        }
        Ok(records)
    }

    fn is_deleted(&self, subject: &str, version: i32) -> Option<bool> {
        self.copy.is_deleted(&(subject.to_owned(), version))
    }
}

#[test]
fn versions_are_copied_once_with_all_their_fields() {
    for product in PRODUCTS {
        let mut link = Link::to(product);
        link.source().add("b/c", 3, 7);
        link.source().add(":.sales:a", 1, 9);
        link.source().configs.insert("b/c".to_owned(), json!({"compatibility": "FORWARD"}));
        let fields = &mut link.source().version(":.sales:a", 1).0;
        fields["schemaType"] = json!("JSON");
        fields["references"] = json!([{"name": "n", "subject": "b/c", "version": 3}]);
        fields["metadata"] = json!({"properties": {"owner": "sales"}});
        fields["ruleSet"] = json!({"domainRules": []});
        let mut expected = fields.clone();
        expected["deleted"] = json!(false);
        let records = link.poll(Depth::Outline).unwrap();
        let keys = [
            r#"{"keytype":"CONTEXT","tenant":"default","context":".sales","magic":0}"#,
            r#"{"keytype":"CONFIG","magic":0}"#,
            r#"{"keytype":"CONFIG","subject":"b/c","magic":0}"#,
            r#"{"keytype":"SCHEMA","subject":"b/c","version":3,"magic":1}"#,
            r#"{"keytype":"SCHEMA","subject":":.sales:a","version":1,"magic":1}"#,
        ];
        assert_eq!(Vec::from_iter(records.iter().take(5).map(|it| it.key.as_str())), keys, "{product:?}");
        let value = |at: usize| serde_json::from_str::<Value>(records[at].value.as_ref().unwrap()).unwrap();
        assert_eq!(value(2), json!({"subject": "b/c", "compatibilityLevel": "FORWARD"}));
        assert_eq!(value(4), expected);
        assert_eq!(link.poll(Depth::Everything).unwrap(), [], "{product:?}");
    }
}

#[test]
fn soft_deletions_are_copied_and_removed_schemas_stay() {
    for product in PRODUCTS {
        let mut link = Link::to(product);
        (1..=4).for_each(|number| link.source().add("a", number, number));
        link.source().version("a", 1).1 = true;
        link.poll(Depth::Versions).unwrap();
        link.source().version("a", 2).1 = true;
        link.source().versions.remove(&("a".to_owned(), 3));
        assert_eq!(link.poll(Depth::Versions).unwrap().len(), 1, "{product:?}");
        assert_eq!(
            [1, 2, 3, 4].map(|number| link.is_deleted("a", number)),
            [true, true, false, false].map(Some)
        );
    }
}

#[test]
fn subjects_whose_versions_are_all_soft_deleted_are_copied() {
    for product in PRODUCTS {
        let mut link = Link::to(product);
        for (subject, id) in [("live", 1), ("shared", 1), ("later", 2), ("early", 40)] {
            link.source().add(subject, 1, id);
        }
        link.source().version("shared", 1).1 = true;
        link.source().version("early", 1).1 = true;
        link.poll(Depth::Versions).unwrap();
        link.source().version("later", 1).1 = true;
        assert_eq!(link.poll(Depth::Versions).unwrap().len(), 1, "{product:?}");
        let copied = link.copy.versions.values().map(|copied| (copied.id, copied.is_deleted));
        assert_eq!(Vec::from_iter(copied), [(40, true), (2, true), (1, false), (1, true)], "{product:?}");
        assert_eq!(link.poll(Depth::Versions).unwrap(), [], "{product:?}");
        assert!(!link.source().requests.iter().any(|path| path.contains("/ids/3/")), "{product:?}");
    }
}

#[test]
fn a_listed_version_that_cannot_be_read_is_a_fault_unless_it_is_gone() {
    let mut link = Link::to(Product::Apicurio);
    link.source().add("a", 1, 5_000);
    link.source().version("a", 1).1 = true;
    let fault = link.poll(Depth::Versions).unwrap_err().to_string();
    assert!(fault.contains("version 1 of the subject a"), "{fault}");
    link.source().meanwhile = |source, path| {
        if path.starts_with("/subjects/a/versions/1") {
            source.versions.clear();
        }
    };
    link.poll(Depth::Versions).unwrap();
}

#[test]
fn a_subject_without_a_level_keeps_that_of_the_registry() {
    for product in PRODUCTS {
        let mut link = Link::to(product);
        link.source().add("inherits", 1, 1);
        link.source().add("unchecked", 1, 2);
        link.source().configs.insert("unchecked".to_owned(), json!({"compatibilityLevel": "NONE"}));
        link.poll(Depth::Everything).unwrap();
        assert!(!link.copy.configs.contains_key("inherits"), "{product:?}");
        assert_eq!(link.copy.configs.contains_key("unchecked"), product != Product::Apicurio);
    }
}

#[test]
fn the_config_of_a_listed_subject_without_versions_is_copied() {
    let mut link = Link::to(Product::Karapace);
    link.source().configs.insert("planned".to_owned(), json!({"compatibilityLevel": "FORWARD"}));
    link.poll(Depth::Versions).unwrap();
    assert!(link.copy.configs.contains_key("planned"));
}

#[test]
fn a_version_that_appears_between_the_two_lists_is_not_deleted() {
    let mut link = Link::to(Product::Confluent);
    link.source().add("a", 1, 1);
    link.source().meanwhile = |source, path| {
        if path.starts_with("/schemas?aliases=true&offset") {
            source.add("a", 2, 2);
        }
    };
    link.poll(Depth::Versions).unwrap();
    assert_eq!(link.is_deleted("a", 2), Some(false));
}

#[test]
fn an_unchanged_registry_of_10000_schemas_costs_three_requests() {
    let mut link = Link::to(Product::Confluent);
    (0..10_000).for_each(|id| link.source().add(&format!("s{}", id / 20), id % 20 + 1, id + 1));
    assert_eq!(link.poll(Depth::Outline).unwrap().len(), 10_001);
    link.poll(Depth::Outline).unwrap();
    link.poll(Depth::Outline).unwrap();
    assert_eq!(link.source().requests.len(), 3);
    link.source().add("s1", 21, 10_001);
    assert_eq!(link.poll(Depth::Outline).unwrap().len(), 1);
}

#[test]
fn an_id_that_is_counted_before_it_is_listed_is_not_missed() {
    let mut link = Link::to(Product::Confluent);
    link.source().add("a", 1, 1);
    (0..3).for_each(|_| drop(link.poll(Depth::Outline)));
    link.source().highest_id = 2;
    link.poll(Depth::Outline).unwrap();
    assert_eq!(link.copy.highest_id("."), 2);
    link.source().add("a", 2, 2);
    link.poll(Depth::Outline).unwrap();
    assert_eq!(link.is_deleted("a", 2), Some(false));
}

#[test]
fn a_deletion_between_two_pages_fails_the_poll() {
    let mut link = Link::to(Product::Confluent);
    (1..=1_500).for_each(|id| link.source().add("a", id, id));
    link.source().meanwhile = |source, path| {
        if path.contains("offset=999") {
            source.versions.retain(|(_, number), _| *number > 5);
        }
    };
    assert_eq!(link.poll(Depth::Versions), Err(Fault::RegistryChanged));
}

#[test]
fn another_schema_for_an_id_or_a_version_stops_the_copy() {
    let changes: [fn(&mut Source); 3] = [
        |source| source.add("a", 1, 2),
        |source| source.version("a", 1).0["schema"] = json!(r#""int""#),
        |source| {
            source.add("b", 1, 1);
            source.version("b", 1).0["schemaType"] = json!("JSON");
        },
    ];
    for (product, change) in PRODUCTS.into_iter().flat_map(|product| changes.map(|change| (product, change)))
    {
        let mut link = Link::to(product);
        link.source().add("a", 1, 1);
        link.poll(Depth::Versions).unwrap();
        link.source().version("a", 1).0["schema"] = json!(r#"{ "size": 1, "type": "fixed", "name": "f1" }"#);
        assert_eq!(link.poll(Depth::Versions), Ok(Vec::new()));
        change(link.source());
        assert!(matches!(link.poll(Depth::Versions), Err(Fault::OtherSchema { .. })), "{product:?}");
    }
}

#[test]
fn the_configs_of_many_subjects_are_read_in_turns() {
    let mut link = Link::to(Product::Karapace);
    (1..=300).for_each(|id| link.source().add(&format!("s{id}"), 1, id));
    link.poll(Depth::Versions).unwrap();
    link.source().configs = (1..=300).map(|id| (format!("s{id}"), json!({"normalize": true}))).collect();
    assert_eq!([(); 3].map(|()| link.poll(Depth::Versions).unwrap().len()), [200, 100, 0]);
    link.source().configs.clear();
    assert_eq!(link.poll(Depth::Everything).unwrap().len(), 300);
}

#[test]
fn lists_that_may_be_cut_off_are_refused() {
    let mut link = Link::to(Product::Redpanda);
    (1..=1_000).for_each(|id| link.source().add(&format!("s{id}"), 1, id));
    assert!(matches!(link.poll(Depth::Versions), Err(Fault::Registry { .. })));
    link.source().add("one-more", 1, 1_001);
    assert_eq!(link.poll(Depth::Versions).unwrap().len(), 1_002);
}

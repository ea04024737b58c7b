//! A registry whose topic a link fills, from the source's topic or from its REST API.

use serde_json::{Value, json};
use tempfile::TempDir;

use super::support::{Api, registry, tool};
use crate::process::{Node, dev_in, eventually, run};

/// A node of `klamm dev` with its registry.
struct Cluster {
    node: Node,
    api: Api,
    dir: TempDir,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    Topic,
    Rest,
}

impl Cluster {
    fn start(dir: TempDir, words: &[&str]) -> Cluster {
        let mut node = Node::start(dev_in(dir.path()).args(words));
        Cluster { api: Api::of(&mut node), node, dir }
    }

    fn new() -> Cluster {
        Cluster::start(TempDir::new().expect("a directory"), &[])
    }

    fn after_kill(self) -> Cluster {
        drop(self.node);
        Cluster::start(self.dir, &[])
    }

    /// The command that links another cluster to this one.
    fn link_command(&mut self, way: Way) -> String {
        let schemas = match way {
            Way::Topic => "--schemas".to_owned(),
            Way::Rest => format!("--schemas-from {}", self.node.registry_url()),
        };
        format!("link create old --from localhost:{} {schemas}", self.node.port)
    }

    fn change(&self, method: &str, path: &str, body: &Value) {
        let (status, response) = self.api.call(method, path, &body.to_string());
        assert_eq!(status, 200, "{path}: {response}");
    }

    /// Registers the ids 1 to 4 in the default context, and 1 in another.
    fn fill(&self) {
        assert_eq!(["a", "b", "gone"].map(|subject| self.api.register(subject)), [1, 2, 3]);
        let referring = json!({
            "schema": r#"{"type":"record","name":"r","fields":[{"name":"f","type":"a"}]}"#,
            "references": [{"name": "a", "subject": "a", "version": 1}],
            "metadata": {"properties": {"owner": "sales"}},
            "ruleSet": {"domainRules": [{"name": "r", "kind": "CONDITION", "mode": "WRITE", "type": "CEL"}]},
        });
        self.change("POST", "/subjects/referring/versions", &referring);
        self.change(
            "POST",
            "/subjects/:.sales:a%2Fb/versions",
            &json!({"schemaType": "JSON", "schema": "{}"}),
        );
        self.change("DELETE", "/subjects/gone", &Value::Null);
        self.change("PUT", "/config", &json!({"compatibility": "FULL"}));
        self.change("PUT", "/config/b", &json!({"compatibility": "NONE"}));
    }
}

/// Whether a command succeeds, and all its output.
fn outcome(line: &str) -> (bool, String) {
    let output = run(&Vec::from_iter(line.split(' ')));
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

fn contents(api: &Api) -> [(u16, Value); 5] {
    ["/schemas?subjectPrefix=:*:&deleted=true", "/subjects", "/contexts", "/config", "/config/b"]
        .map(|path| api.call("GET", path, ""))
}

fn wait_for_copy(source: &Cluster, api: &Api) {
    eventually("the registries are equal", || contents(api) == contents(&source.api));
}

/// The target's registry runs before the link exists.
fn linked(way: Way) -> (Cluster, Cluster) {
    let mut source = Cluster::new();
    let target = Cluster::new();
    source.fill();
    assert_eq!(target.api.get("/subjects"), json!([]));
    tool(&target.node, &source.link_command(way));
    wait_for_copy(&source, &target.api);
    (source, target)
}

fn assert_read_only(api: &Api) {
    assert_eq!(api.register("a"), 1);
    for (status, body) in [api.try_register("new"), api.call("DELETE", "/subjects/b", "")] {
        assert_eq!((status, &body["error_code"]), (422, &json!(42205)), "{body}");
        assert!(body["message"].as_str().is_some_and(|text| text.contains("the link old")), "{body}");
    }
}

fn promote(way: Way) {
    let (source, target) = linked(way);
    let (_process, separate) = registry(&target.node, &[]);
    assert_eq!(source.api.register("later"), 5);
    for api in [&target.api, &separate] {
        wait_for_copy(&source, api);
        assert_read_only(api);
    }
    assert_eq!(source.api.register("last"), 6);
    source.change("PUT", "/config/b", &json!({"compatibility": "FORWARD"}));
    if way == Way::Rest {
        source.change("PUT", "/mode", &json!({"mode": "READONLY"}));
    }
    tool(&target.node, "link promote old --yes");
    assert_eq!(contents(&target.api), contents(&source.api));
    assert_eq!([separate.register("new"), target.api.register("newer")], [7, 8]);
}

fn fail_over(way: Way) {
    let (source, target) = linked(way);
    drop(source);
    assert_read_only(&target.api);
    tool(&target.node, "link failover old --yes");
    assert_eq!([target.api.register("a"), target.api.register("new")], [1, 1005]);
    let target = target.after_kill();
    assert_eq!(target.api.register("newer"), 1006);
    for (context, id) in [("sales", 1002), ("unknown", 1001)] {
        let path = format!("/subjects/:.{context}:new/versions");
        assert_eq!(target.api.call("POST", &path, r#"{"schema":"\"int\""}"#).1["id"], id);
    }
}

#[test]
fn a_promoted_topic_continues_with_the_next_id() {
    promote(Way::Topic);
}

#[test]
fn a_promoted_copy_of_a_rest_api_continues_with_the_next_id() {
    promote(Way::Rest);
}

#[test]
fn a_failover_of_the_topic_skips_ids_once() {
    fail_over(Way::Topic);
}

#[test]
fn a_failover_of_the_copy_of_a_rest_api_skips_ids_once() {
    fail_over(Way::Rest);
}

#[test]
fn a_copied_mode_that_refuses_schemas_gives_a_warning() {
    let (source, target) = linked(Way::Topic);
    let run =
        |words: &str| outcome(&format!("link {words} --bootstrap-server localhost:{}", target.node.port)).1;
    let text = run("failover old --dry-run");
    assert!(text.contains("Would fail over") && !text.contains("READWRITE"), "{text}");
    source.change("PUT", "/mode", &json!({"mode": "READONLY"}));
    for text in ["promote old --yes", "failover old --dry-run"].map(run) {
        assert!(text.contains("READONLY for the registry") && text.contains("READWRITE"), "{text}");
    }
    assert_eq!(target.api.try_register("new").0, 422);
    target.change("PUT", "/mode", &json!({"mode": "READWRITE"}));
    assert_eq!(target.api.register("new"), 5);
}

#[test]
fn another_schema_for_a_version_stops_the_copy_until_a_resync() {
    let (source, target) = linked(Way::Rest);
    let target = target.after_kill();
    tool(&target.node, "link pause old");
    source.change("DELETE", "/subjects/gone?permanent=true", &Value::Null);
    assert_eq!(source.api.register("gone"), 5);
    tool(&target.node, "link resume old");
    let describe = format!("link describe old --bootstrap-server localhost:{}", target.node.port);
    eventually("the link reports the difference", || outcome(&describe).1.contains("id 5 instead of 3"));
    assert_eq!(target.api.call("GET", "/schemas/ids/3", "").0, 200);
    tool(&target.node, "link resync old _schemas --yes");
    wait_for_copy(&source, &target.api);
    assert_read_only(&target.api);
}

#[test]
fn a_target_with_schemas_is_refused_and_one_with_another_topic_gets_a_warning() {
    let mut source = Cluster::new();
    let dir = TempDir::new().expect("a directory");
    let target = Cluster::start(dir, &["--override", "klamm.schema.registry.topic=own"]);
    target.api.register("a");
    let line =
        format!("{} --bootstrap-server localhost:{}", source.link_command(Way::Topic), target.node.port);
    let (is_created, text) = outcome(&format!("{line} --schemas-topic own"));
    assert!(!is_created && text.contains("the topic own of this cluster already has schemas"), "{text}");
    let (_, text) = outcome(&format!("{line} --dry-run"));
    assert!(text.contains("uses the topic own") && text.contains("--schemas-from URL"), "{text}");
}

//! Teams that move one at a time, and the way back.

use klamm_client::{Config, KafkaProducer, ProducerRecord};
use serde_json::json;

use super::{RECORDS, assert_has, catch_up, produce, source, target, until};
use crate::harness::Dev;

/// Registers an Avro record with one field, and returns its id.
fn register(cluster: &Dev, subject: &str, field: &str) -> i64 {
    let schema = json!({"type": "record", "name": "Event", "fields": [{"name": field, "type": "long"}]});
    cluster.file("schema.avsc", schema.to_string());
    cluster.json(&format!("schema register {subject} schema.avsc"))["outcome"]["id"].as_i64().unwrap()
}

#[test]
fn a_promoted_name_stays_promoted_and_an_ended_link_takes_no_topics() {
    let source = source("");
    source.ok("topic create payments");
    let target = target(&source, "--topic '.*'");
    target.ok("link promote old orders --yes --quiet-for 0s");
    target.ok("topic delete orders --yes");
    target.ok("link set old --rate 9MB");
    catch_up(&target, "old");
    assert_eq!(target.json("link describe old")["moved_topics"], json!(["orders"]));
    target.ok("topic create orders");
    target.ok("record produce orders new");
    catch_up(&target, "old");
    assert_eq!(target.ok(&format!("record consume orders {RECORDS}")), "0=new ");

    target.ok("link promote old --yes --quiet-for 0s");
    assert_has(&target.fails("link set old --topic invoices"), "klamm link create");
    target.ok("link set old --no-rate");
}

#[test]
fn a_stopped_topic_does_not_block_the_promotion_of_another() {
    let source = source("");
    source.ok("topic create payments");
    source.ok("record produce payments a");
    let target = target(&source, "--topic '.*'");
    target.ok("link pause old");
    source.ok("topic delete payments --yes");
    source.ok("topic create payments");
    target.ok("link resume old");
    until(&target, |link| link["health"] == "stopped");
    source.ok("group reset billing --topic orders --to latest --yes");
    target.ok("link promote old orders --yes --quiet-for 0s");
    assert_eq!(target.ok("group list -o name"), "billing\n");
    assert_has(&target.fails("link promote old --yes"), "has stopped");
    assert_has(&target.run("link failover old --dry-run").stderr, "has continued without payments since");
}

#[tokio::test]
async fn a_purge_is_reported_and_a_write_before_the_promotion_is_counted() {
    let source = source("");
    let target = target(&source, "--topic orders");
    target.ok("link pause old");
    produce(&source, "d\ne\n");
    source.ok("topic delete-records orders --all --yes");
    produce(&source, "f\n");
    target.ok("link resume old");
    catch_up(&target, "old");
    assert_has(&target.ok("link describe old"), "Deleted at the source before they were copied");
    let config = Config::new(&target.address).set("acks", 0).set("enable.idempotence", false);
    let producer = KafkaProducer::<str, str>::new(&config).unwrap();
    producer.send(ProducerRecord::new("orders").value("early")).await.unwrap();
    until(&target, |link| link["topics"][0]["refused_records"] == 1);
    let warnings = target.run("link promote old --yes --quiet-for 0s").stderr;
    assert_has(&warnings, "3 to 4 of orders-0");
    assert_has(&warnings, "1 of them had acks=0");
    assert_has(&target.ok(&format!("record consume orders {RECORDS}")), "5=f ");
}

#[test]
fn links_from_one_source_share_its_schemas() {
    let source = source("");
    source.ok("topic create payments");
    register(&source, "orders-value", "items");
    let target = target(&source, "--topic orders");
    let second = target.json(&format!("link create bank --from {} --topic payments", source.address));
    assert_eq!(second["outcome"]["preview"]["schemas_link"], "old");
    catch_up(&target, "bank");
    assert_has(&target.run("link promote old --yes --quiet-for 0s").stderr, "(by the links bank)");
    assert_has(&target.fails("link failover old _schemas --yes"), "(by the links bank)");

    assert_has(&target.fails("link set old --no-schemas"), "the link bank needs these schemas");

    let id = register(&source, "payments-value", "cents");
    catch_up(&target, "bank");
    assert_has(&target.ok("record consume _schemas --format '%v'"), &format!("\"id\":{id}"));
    assert_has(&target.run("link promote bank --yes --quiet-for 0s").stderr, "run `klamm link promote old`");
    target.ok("link promote old --yes --quiet-for 0s");
    assert_eq!(register(&target, "carts-value", "count"), id + 1);
}

#[test]
fn links_that_are_created_in_quick_succession_share_the_schemas() {
    let source = source("");
    register(&source, "orders-value", "items");
    let target = Dev::start();
    for (index, topic) in ["order.", "none-.*", "other-.*"].into_iter().enumerate() {
        let created =
            target.json(&format!("link create team{index} --from {} --topic '{topic}'", source.address));
        assert_eq!(created["outcome"]["preview"]["schemas_link"].is_string(), index > 0, "{created}");
    }
    catch_up(&target, "team0");
    // The dot matches a letter, so no topic is missing.
    assert_eq!(target.json("link describe team0")["health"], "healthy");
}

#[test]
fn later_records_of_a_moved_team_do_not_fail_the_promotion_of_another() {
    let source = source("");
    source.ok("topic create payments");
    let target = target(&source, "--topic '.*'");
    target.ok("link promote old orders --yes --quiet-for 0s");
    produce(&source, "forgotten\n");
    let promoted = target.run("link promote old --yes --quiet-for 0s");
    assert_has(&promoted.stderr, "warning: The source has 1 offset after the end of the copy in orders");
    assert_has(&target.fails("link promote old orders --yes"), "1 offset after the end");
}

#[test]
fn a_link_continues_with_shared_schemas_after_its_cut() {
    let source = source("");
    source.ok("topic create payments");
    register(&source, "orders-value", "items");
    let target = target(&source, "--topic orders");
    target.ok(&format!("link create bank --from {} --topic payments", source.address));
    crate::cli::cuts::wait_for_cut(&target, "old");
    target.ok("link failover old --cut --yes");
    let id = register(&source, "payments-value", "cents");
    catch_up(&target, "bank");
    assert_has(&target.ok("record consume _schemas --format '%v'"), &format!("\"id\":{id}"));
}

#[test]
fn the_way_back_replaces_the_schemas_of_a_running_registry() {
    let first = source("");
    register(&first, "orders-value", "items");
    let second = target(&first, "--topic '.*'");
    second.ok("link failover old --yes");
    let id = register(&second, "carts-value", "count");

    let back = format!("link create back --from {} --topic '.*' --schemas", second.address);
    first.ok("topic delete orders --yes");
    assert_has(&first.fails(&back), "klamm topic delete _schemas");
    first.ok("topic delete _schemas --yes");
    crate::process::eventually("the registry has stored its highest id", || {
        first.run("record consume _schemas --format '%k'").stdout.contains("__highest_schema_id")
    });
    first.ok(&back);
    catch_up(&first, "back");
    first.ok("link promote back --yes --quiet-for 0s");
    assert_eq!(register(&first, "carts-value", "count"), id);
}

#[test]
fn the_way_back_names_revoked_rights_or_removes_them() {
    let [first, second] = ["", ""].map(|_| Dev::with("--secure"));
    second.ok("topic create salaries");
    for (cluster, user) in [(&first, "payroll"), (&first, "contractor"), (&second, "payroll")] {
        cluster.ok(&format!("acl create --principal {user} --topic salaries --operation read"));
    }
    first.file("second.properties", std::fs::read_to_string(second.dir().join("client.properties")).unwrap());
    let create = format!(
        "link create back --from {} --from-config second.properties --topic salaries --acls",
        second.address
    );
    let revoked = "User:contractor may read topic salaries";
    assert_has(&first.run(&create).stderr, revoked);
    catch_up(&first, "back");
    assert_has(&first.run("link promote back --dry-run").stderr, revoked);
    assert_has(&first.run("link set back --replace-acls").stderr, revoked);
    first.until("acl list", |acls| acls.contains("payroll") && !acls.contains("contractor"));
    // The link has not created this ACL either.
    second.ok("acl delete --principal payroll --topic salaries --operation read --yes");
    first.until("acl list", |acls| !acls.contains("payroll"));
}

#[test]
fn a_password_in_a_file_of_the_brokers_stays_out_of_the_metadata_log() {
    let source = source("--secure");
    let properties = std::fs::read_to_string(source.dir().join("client.properties")).unwrap();
    let password = properties.split("password=\"").nth(1).unwrap().split('"').next().unwrap();
    let secrets = tempfile::TempDir::new().unwrap();
    let target = Dev::with(&format!("--override klamm.links.secrets.dir={}", secrets.path().display()));
    target.file("source.properties", properties.replace(password, "${broker-file:old}"));
    let create =
        format!("link create old --from {} --from-config source.properties --topic orders", source.address);
    assert_has(&target.fails(&create), "this broker cannot read");
    std::fs::write(secrets.path().join("old"), "wrong\n").unwrap();
    assert_has(&target.fails(&create), "the login has failed");
    std::fs::write(secrets.path().join("old"), format!("{password}\n")).unwrap();
    target.ok(&create);
    catch_up(&target, "old");

    let has = |text: &str| {
        let search = std::process::Command::new("grep").args(["-rqF", "-e", text]).arg(target.dir()).status();
        search.unwrap().success()
    };
    assert!(has("broker-file:old") && !has(password));
}

#[test]
fn the_link_of_another_team_leaves_the_rights_of_a_moved_one_alone() {
    let [source, target] = ["", ""].map(|_| Dev::with("--secure"));
    target
        .file("source.properties", std::fs::read_to_string(source.dir().join("client.properties")).unwrap());
    let right = |user: &str, topic: &str| format!("--principal {user} --topic {topic} --operation read");
    for (team, user) in [("orders", "shop"), ("payments", "bank")] {
        source.ok(&format!("topic create {team}"));
        source.ok(&format!("acl create {}", right(user, team)));
    }
    source.ok(&format!("acl create {}", right("intern", "payments")));
    for team in ["orders", "payments"] {
        target.ok(&format!(
            "link create {team} --from {} --from-config source.properties --topic {team} --acls",
            source.address
        ));
        catch_up(&target, team);
    }
    target.ok("link promote payments --yes --quiet-for 0s");
    target.ok(&format!("acl delete {} --yes", right("intern", "payments")));
    source.ok(&format!("acl delete {} --yes", right("bank", "payments")));
    source.ok(&format!("acl create {}", right("auditor", "orders")));
    let acls = target.until("acl list", |acls| acls.contains("auditor"));
    assert!(acls.contains("bank") && !acls.contains("intern"), "{acls}");
    let warnings = target.run("link set orders --replace-acls --dry-run").stderr;
    assert!(!warnings.contains("User:bank"), "{warnings}");
}

#[test]
fn the_retention_of_a_copy_is_released_at_its_source() {
    let source = source("");
    source.ok("config set topic orders klamm.retention.hold=true --yes");
    let target = target(&source, "--topic orders");
    let release = "backup release --yes -o json";
    assert_has(&target.ok(release), "a link copies the hold of orders");
    source.ok(release);
    target.until(release, |text| !text.contains("orders"));
}

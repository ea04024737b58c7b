//! `klamm acl`, `klamm user` and `klamm quota`.

use serde_json::json;

use crate::harness::Dev;

/// With one space between columns.
fn rows(table: &str) -> Vec<String> {
    table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn acls_are_created_explained_and_deleted() {
    let dev = Dev::with("--secure --registry-port off");
    let create = "acl create --principal app --preset consumer --topic-prefix shop. --group billing";
    assert!(dev.app().fails(&format!("{create} --dry-run")).contains("allows you alter on the cluster"));
    assert!(dev.ok(&format!("{create} --dry-run")).starts_with("Would create"));
    assert_eq!(dev.json("acl list")["total"], 0);
    dev.ok(create);
    assert_eq!(dev.json(create)["outcome"]["created"], json!([]));
    dev.ok("acl create --principal * --deny --topic shop.pay --operation read --host 10.0.0.0/8");
    let expected = [
        "User:* deny topic literal shop.pay 10.0.0.0/8 read",
        "User:app allow topic prefixed shop. * read,describe",
    ];
    assert_eq!(rows(&dev.ok("acl list --topic shop.pay"))[1..], expected);

    let check = "acl check --principal app --operation read --topic shop.pay";
    assert!(dev.ok(check).starts_with("User:app is allowed read on topic shop.pay"));
    let denied = dev.run(&format!("{check} --host 10.1.1.1"));
    assert!(
        denied.status == 1 && denied.stdout.contains("10.0.0.0/8") && denied.stderr.contains("super.users"),
        "{denied:?}"
    );

    assert!(dev.fails("acl delete --principal app --yes").contains("--all-matching"));
    assert!(
        dev.fails("acl delete --principal * --topic shop.pay --operation read --yes")
            .contains("no ACL matches")
    );
    assert!(dev.fails("acl delete --principal app --all-matching").contains("--yes"));
    assert_eq!(
        dev.json("acl delete --principal app --topic-prefix shop. --operation read --yes")["outcome"]["count"],
        1
    );
    assert_eq!(dev.json("acl delete --principal app --all-matching --yes")["outcome"]["count"], 2);
    assert_eq!(dev.ok("acl list -o name"), "User:*\n");
}

#[test]
fn only_the_latest_password_logs_in() {
    let dev = Dev::with("--secure --registry-port off");
    let logs_in = |mechanism: &str, password: &str| {
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        let login = format!(
            "-X sasl.mechanism={mechanism} -X 'sasl.jaas.config={module} required username=\"ann\" password=\"{password}\";'"
        );
        dev.run(&format!("{login} user list")).status == 0
    };
    assert!(dev.fails("user create ann").contains("--password-stdin"));
    assert!(dev.fails("user create ann --password-stdin").contains("the password is empty"));
    let created = dev.run_with_input("-o json user create ann --password-stdin", "first pw\r\n");
    assert!(created.status == 0 && !format!("{created:?}").contains("first pw"), "{created:?}");
    assert!(dev.fails("user create ann --dry-run").contains("exists"));
    assert!(dev.app().fails("user set-password ann --dry-run").contains("permission denied"));
    dev.ok("acl create --principal ann --cluster --operation describe");
    assert!(logs_in("SCRAM-SHA-256", "first pw") && logs_in("SCRAM-SHA-512", "first pw"));

    let set = "user set-password ann --password-stdin --mechanism scram-sha-512 --iterations 5000";
    assert_eq!(dev.run_with_input(set, "second").status, 0);
    assert_eq!(rows(&dev.ok("user list ann"))[1], "ann SCRAM-SHA-512 5000 1 -");
    assert!(logs_in("SCRAM-SHA-512", "second") && !logs_in("SCRAM-SHA-256", "first pw"));
    assert_eq!(dev.json("user delete ann --yes")["outcome"]["acl_count"], 1);
    assert!(!logs_in("SCRAM-SHA-512", "second"));
}

#[test]
fn quotas_are_set_and_removed_without_an_authorizer() {
    let dev = Dev::with("--registry-port off");
    assert!(dev.fails("acl list").contains("authorizer.class.name"));
    let set = "quota set --user ann --default-client-id --producer-byte-rate 1.5MB --request-percentage 20%";
    dev.ok(&format!("{set} --dry-run"));
    assert_eq!(dev.json("quota list")["total"], 0);
    dev.ok(set);
    dev.ok("quota set --default-ip --connection-creation-rate 500");
    assert!(dev.fails("quota set --ip 10.0.0.1 --producer-byte-rate 1MB").contains("cannot have"));
    assert!(dev.fails("quota set --user User:ann --producer-byte-rate 1MB").contains("without User:"));
    dev.ok("quota unset --user ann --default-client-id request-percentage");
    let expected =
        ["- - <default> connection_creation_rate 500/s", "ann <default> - producer_byte_rate 1.5MB/s"];
    assert_eq!(rows(&dev.ok("quota list"))[1..], expected);
    assert!(dev.fails("quota unset --user ann --all").contains("no such quota"));
    dev.ok("quota unset --default-ip --all");
    assert_eq!(dev.json("quota list")["items"][0]["quotas"]["producer_byte_rate"]["value"], 1.5e6);
}

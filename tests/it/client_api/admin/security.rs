//! SCRAM users, ACLs and delegation tokens, with `klamm dev --secure`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use klamm_client::admin::{
    Acl, AclFilter, AclOperation, AclPermission, AclResource, AclResourceType, NewToken, NewTopic,
    ScramMechanism, ScramPassword,
};
use klamm_client::{Admin, Config, ErrorKind, Result};
use tempfile::TempDir;

use super::support::{refused, spawned, tool, until};
use crate::process::{Node, klamm};

#[tokio::test]
async fn users_acls_and_tokens() -> Result<()> {
    spawned(async {
        let dir = TempDir::new().expect("a folder");
        let node = Node::start(klamm().args(["dev", "--secure", "--port", "0", "--dir"]).arg(dir.path()));
        let file = dir.path().join("client.properties");
        let admin = Admin::new(&Config::from_file(&file)?)?;
        create_user(&admin, &file).await?;
        let alice = login(&file, "SCRAM-SHA-512", r#"username="alice" password="long secret""#)?;
        let acls = create_acls(&admin, &alice).await?;
        let printed = tool(&format!(
            "kafka-acls --list --bootstrap-server localhost:{} --command-config {}",
            node.port,
            file.display()
        ));
        assert!(
            printed.contains("principal=User:bob, host=10.0.0.7, operation=READ, permissionType=DENY"),
            "{printed}"
        );
        filter_and_delete_acls(&admin, &acls).await?;
        use_a_token(&admin, &alice, &file).await?;
        delete_user(&admin).await
    })
    .await
}

/// A client with the settings of the file and another login.
fn login(file: &Path, mechanism: &str, options: &str) -> Result<Admin> {
    let entry = format!("org.apache.kafka.common.security.scram.ScramLoginModule required {options};");
    let (settings, own) = (fs::read_to_string(file).expect("a file"), file.with_extension("other"));
    fs::write(&own, format!("{settings}sasl.mechanism={mechanism}\nsasl.jaas.config={entry}\n"))
        .expect("writable");
    Admin::new(&Config::from_file(own)?)
}

async fn create_user(admin: &Admin, file: &Path) -> Result<()> {
    use ScramMechanism::{Sha256, Sha512};
    assert_eq!(
        refused(admin.describe_scram_user("alice").await, "RESOURCE_NOT_FOUND", "user alice").kind(),
        ErrorKind::NotFound
    );
    for invalid in [ScramPassword::new(Sha256, ""), ScramPassword::new(Sha256, "p").iterations(i32::MAX)] {
        assert_eq!(
            admin.set_scram_password("alice", invalid).await.expect_err("invalid").kind(),
            ErrorKind::Usage
        );
    }
    refused(
        admin.set_scram_password("", ScramPassword::new(Sha256, "p")).await,
        "UNACCEPTABLE_CREDENTIAL",
        "user",
    );
    admin.set_scram_password("alice", ScramPassword::new(Sha256, "secret").iterations(4097)).await?;
    admin.set_scram_password("alice", ScramPassword::new(Sha512, "long secret")).await?;
    let credentials =
        until(|| admin.describe_scram_user("alice"), |credentials| credentials.len() == 2).await;
    let described: Vec<_> = credentials.iter().map(|it| (it.mechanism, it.iterations)).collect();
    assert!(described.contains(&(Sha256, 4097)) && described.contains(&(Sha512, 4096)), "{described:?}");
    assert_eq!(admin.list_scram_users().await?["alice"], credentials);
    login(file, "SCRAM-SHA-256", r#"username="alice" password="secret""#)?.list_topics().await?;
    let wrong =
        login(file, "SCRAM-SHA-256", r#"username="alice" password="long secret""#)?.list_topics().await;
    assert_eq!(wrong.expect_err("another mechanism's password").kind(), ErrorKind::Authentication);
    Ok(())
}

async fn create_acls(admin: &Admin, alice: &Admin) -> Result<[Acl; 4]> {
    let acls = [
        Acl::allow("User:alice", AclOperation::Create, AclResource::topic("a.").prefixed()),
        Acl::deny("User:bob", AclOperation::Read, AclResource::topic("a.t")).host("10.0.0.7"),
        Acl::allow("User:bob", AclOperation::Read, AclResource::group("*")),
        Acl::allow("User:bob", AclOperation::Describe, AclResource::cluster()),
    ];
    let error = refused(alice.create_topic(NewTopic::new("a.t")).await, "TOPIC_AUTHORIZATION_FAILED", "a.t");
    assert_eq!(error.kind(), ErrorKind::Authorization);
    refused(alice.create_acl(&acls[0]).await, "CLUSTER_AUTHORIZATION_FAILED", "User:alice");
    refused(alice.list_scram_users().await, "CLUSTER_AUTHORIZATION_FAILED", "users");
    refused(alice.list_quotas().await, "CLUSTER_AUTHORIZATION_FAILED", "quotas");
    let invalid = Acl::allow("bob", AclOperation::Read, AclResource::topic("t"));
    refused(admin.create_acl(&invalid).await, "INVALID_REQUEST", "principal=bob");
    for acl in acls.iter().chain(&acls[..1]) {
        admin.create_acl(acl).await?;
    }
    let all = AclFilter::all();
    until(|| admin.list_acls(&all), |listed| *listed == acls).await;
    assert_eq!(alice.create_topic(NewTopic::new("a.t")).await?.partitions, None);
    Ok(acls)
}

async fn filter_and_delete_acls(admin: &Admin, acls: &[Acl; 4]) -> Result<()> {
    let all = AclFilter::all;
    for (filter, expected) in [
        (all().resource_type(AclResourceType::Group), &acls[2..3]),
        (all().resource(AclResource::topic("a.t")), &acls[1..2]),
        (all().resource(AclResource::topic("a.")), &[]),
        (all().applying_to(AclResourceType::Topic, "a.t"), &acls[..2]),
        (all().principal("User:bob").permission(AclPermission::Allow), &acls[2..]),
        (all().host("*").operation(AclOperation::Read), &acls[2..3]),
    ] {
        assert_eq!(admin.list_acls(&filter).await?, expected, "{filter:?}");
    }
    assert_eq!(admin.delete_acls(&AclFilter::exactly(&acls[0])).await?, acls[..1]);
    assert_eq!(admin.delete_acls(&all()).await?, acls[1..]);
    assert_eq!(admin.delete_acls(&all()).await?, []);
    Ok(())
}

async fn use_a_token(admin: &Admin, owner: &Admin, file: &Path) -> Result<()> {
    let minutes = |count: u64| Duration::from_secs(60 * count);
    let invalid = admin.create_token(NewToken::new().renewer("bob")).await;
    assert_eq!(invalid.expect_err("no type").kind(), ErrorKind::Usage);
    let token = admin
        .create_token(NewToken::new().owner("User:alice").renewer("User:bob").max_lifetime(minutes(60)))
        .await?;
    assert_eq!((token.owner.as_str(), token.max_expiry_ms - token.issue_ms), ("User:alice", 3_600_000));
    assert!(token.requester != token.owner && !format!("{token:?}").contains(token.hmac()));
    let listed = until(|| admin.list_tokens(), |tokens| tokens.len() == 1).await;
    assert_eq!((listed[0].hmac(), &listed[0].renewers), (token.hmac(), &vec!["User:bob".to_owned()]));
    let options = format!(r#"username="{}" password="{}" tokenauth="true""#, token.id, token.hmac());
    let holder = login(file, "SCRAM-SHA-256", &options)?;
    refused(holder.create_token(NewToken::new()).await, "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED", "token");
    refused(admin.renew_token(token.hmac(), None).await, "DELEGATION_TOKEN_OWNER_MISMATCH", "token");
    let renewed = owner.renew_token(token.hmac(), Some(minutes(30))).await?;
    assert!(
        owner.expire_token(token.hmac(), Some(minutes(10))).await? < renewed && renewed < token.expiry_ms
    );
    assert_eq!(owner.renew_token(token.hmac(), None).await?, token.max_expiry_ms);
    owner.expire_token(token.hmac(), None).await?;
    refused(owner.renew_token(token.hmac(), None).await, "DELEGATION_TOKEN_NOT_FOUND", "token");
    assert_eq!(owner.renew_token("?", None).await.expect_err("not base64").kind(), ErrorKind::Usage);
    Ok(())
}

async fn delete_user(admin: &Admin) -> Result<()> {
    for credential in admin.describe_scram_user("alice").await? {
        admin.delete_scram_password("alice", credential.mechanism).await?;
    }
    until(|| admin.list_scram_users(), |users| !users.contains_key("alice")).await;
    refused(
        admin.delete_scram_password("alice", ScramMechanism::Sha256).await,
        "RESOURCE_NOT_FOUND",
        "user alice",
    );
    Ok(())
}

//! Every call of the admin client is dropped at each of its await points, beginning with those of the first connection.

use klamm_client::admin::{
    Acl, AclFilter, AclOperation, AclResource, ConfigChanges, ConfigResource, Election, Endpoint,
    FeatureUpdates, NewPartitions, NewToken, NewTopic, OffsetSpec, QuotaChanges, QuotaEntity, ScramMechanism,
    ScramPassword, TransactionFilter,
};
use klamm_client::{Admin, KafkaProducer, Offset, ProducerRecord};

use super::support::Administered;
use crate::client_api::cancellation::{at_every_point, until};
use crate::client_api::patiently;

/// The id of no log directory.
const DIRECTORY: &str = "bm8tc3VjaC1kaXJlY3RvcQ";

#[tokio::test]
async fn the_client_works_after_any_cancelled_call() -> klamm_client::Result<()> {
    let dev = Administered::start();
    let at = &dev.partition("t").await?;
    KafkaProducer::<(), ()>::new(&dev.config)?.send(ProducerRecord::new("t")).await?;
    let producer = &dev.admin.describe_producers(at).await?[0];
    let (topic, user) = (&ConfigResource::topic("t"), &QuotaEntity::user("u"));
    let acl = &Acl::allow("User:u", AclOperation::Read, AclResource::topic("t"));
    // Many of the calls fail, and some would be repeated until this timeout.
    let config = dev.config.clone().set("default.api.timeout.ms", 300).set("retry.backoff.ms", 200);
    macro_rules! cancel {
        ($($call:ident($($argument:expr),*);)*) => {$(
            Box::pin(at_every_point(async |point| {
                let admin = Admin::new(&config).unwrap();
                let is_complete = until(point, Box::pin(admin.$call($($argument),*))).await.is_some();
                let partitions = patiently(async || admin.describe_topic("t").await.ok()).await.partitions;
                assert_eq!(partitions.len(), 1, "after {}", stringify!($call));
                is_complete
            }))
            .await;
        )*};
    }
    cancel! {
        describe_cluster(); list_brokers(); unregister_broker(9); unregister_controller(9);
        create_topic(NewTopic::new("new")); add_partitions("new", NewPartitions::total(9)); delete_topic("new");
        list_topics(); describe_topic("t");
        describe_configs(topic); alter_configs(topic, ConfigChanges::new().set("retention.ms", -1)); list_config_resources();
        list_offset(at, OffsetSpec::Latest); list_offsets([at.clone()], OffsetSpec::Earliest); delete_records(at, Offset::At(0));
        alter_group_offsets("g", [(at.clone(), 1)]); list_group_offsets("g"); list_groups(); describe_group("g");
        remove_group_member("g", "m"); remove_static_member("g", "i"); delete_group_offsets("g", [at.clone()]); delete_group("g");
        create_acl(acl); list_acls(&AclFilter::all()); delete_acls(&AclFilter::all());
        alter_quotas(user, QuotaChanges::new().set("producer_byte_rate", 1000)); describe_quotas(user); list_quotas();
        set_scram_password("u", ScramPassword::new(ScramMechanism::Sha256, "secret")); describe_scram_user("u");
        list_scram_users(); delete_scram_password("u", ScramMechanism::Sha256);
        create_token(NewToken::new()); list_tokens(); renew_token("AAAA", None); expire_token("AAAA", None);
        fence_producer("id"); list_transactions(&TransactionFilter::all()); describe_transaction("id"); describe_producers(at);
        abort_transaction(producer);
        reassign_partition(at, &[9]); cancel_reassignment(at); list_reassignments();
        elect_leader(at, Election::Preferred); elect_all_leaders(Election::Preferred);
        describe_log_dirs(1); move_replica(at, 1, "/none");
        describe_features(); update_features(FeatureUpdates::new().upgrade("group.version", 1));
        describe_quorum(); add_voter(9, DIRECTORY, &[Endpoint::new("CONTROLLER", "localhost", 1)]); remove_voter(9, DIRECTORY);
    }
    Ok(())
}

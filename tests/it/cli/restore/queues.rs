//! Share groups continue with their unfinished jobs, although their default is to begin at the end.

use klamm_client::{Acknowledgement, Config, ShareConsumer};
use tempfile::TempDir;

use super::{cluster, restore_line, wait_for_backup};
use crate::harness::Dev;
use crate::process::PATIENCE;

/// Finishes one job of the group `mailers`, and returns it.
async fn work(dev: &Dev) -> String {
    let config = Config::from_file(dev.dir().join("client.properties")).unwrap();
    let config = config.set("group.id", "mailers").set("share.acknowledgement.mode", "explicit");
    let config = config.set("share.acquire.mode", "record_limit");
    let mut worker = ShareConsumer::<String, String>::new(&config.set("max.poll.records", 1)).unwrap();
    worker.subscribe(["mails"]).unwrap();
    let job = tokio::time::timeout(PATIENCE, worker.recv()).await.unwrap().unwrap();
    worker.acknowledge(&job, Acknowledgement::Accept).unwrap();
    worker.close().await.unwrap();
    job.value.clone().unwrap()
}

#[tokio::test]
async fn a_queue_continues_with_its_unfinished_jobs() {
    let store = TempDir::new().unwrap();
    let old = cluster(store.path(), "--override klamm.remote.backup.topics=all");
    old.ok("topic create mails");
    old.ok(
        "config set group mailers share.auto.offset.reset=earliest klamm.share.schedule.enable=true --yes",
    );
    // The finished jobs behind this one do not run again.
    old.ok(&format!(
        "record produce mails tomorrow --header klamm.deliver.at={}",
        super::now_ms() + 86_400_000
    ));
    for job in ["one", "two", "three"] {
        old.ok(&format!("record produce mails {job}"));
    }
    assert_eq!(work(&old).await, "one");
    old.ok("config set group mailers share.auto.offset.reset=latest --yes");
    wait_for_backup(&old, store.path());
    drop(old);

    // With a read-only store, no journal tells the second run that the first has finished.
    let new = cluster(store.path(), "--override klamm.remote.storage.read.only=true");
    let restore = format!("{} --yes ", restore_line(&new, store.path()));
    assert!(!new.ok(&restore).contains("the progress of share groups"));
    assert_eq!(work(&new).await, "two");
    assert_eq!(new.json(&restore)["outcome"]["existing_offsets"], 1);
    assert_eq!(work(&new).await, "three", "a second run keeps the progress");
}

#[tokio::test]
async fn a_queue_is_set_back_to_its_jobs_of_an_earlier_time() {
    let store = TempDir::new().unwrap();
    let dev = cluster(store.path(), "--override klamm.remote.backup.topics=all");
    dev.ok("topic create mails");
    dev.ok("config set group mailers share.auto.offset.reset=earliest --yes");
    for job in ["one", "two"] {
        dev.ok(&format!("record produce mails {job}"));
    }
    assert_eq!(work(&dev).await, "one");
    wait_for_backup(&dev, store.path());
    let at = super::now_ms();
    dev.ok("group reset mailers --topic mails --to latest --yes");
    dev.ok(&format!("{} --group mailers --at {at} --yes", restore_line(&dev, store.path())));
    assert_eq!(work(&dev).await, "two");
}

//! A run after one that has failed or has left something out.

use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::{cluster, files, records, restore_line, tiered_orders, wait_for, wait_for_backup, write};

/// Destroys a cluster that has a user, and returns the folder of its backup.
fn lose_cluster(store: &Path, commands: &[&str]) -> PathBuf {
    let old = cluster(store, "");
    tiered_orders(&old, store);
    assert_eq!(old.run_with_input("user create ann --password-stdin", "a-password").status, 0);
    for command in commands {
        old.ok(command);
    }
    wait_for_backup(&old, store);
    file(store, "cluster.json").parent().unwrap().to_owned()
}

fn file(store: &Path, name: &str) -> PathBuf {
    files(store).into_keys().find(|path| path.ends_with(name)).unwrap()
}

#[tokio::test]
async fn a_repair_after_a_failed_restore_aborts_no_running_transaction() {
    let home = TempDir::new().unwrap();
    let store = home.path();
    let old_backup = lose_cluster(store, &[]);
    let new = cluster(store, "");
    let failure = new.fails(&format!("restore --from '{}' --yes --take-over", store.display()));
    assert!(failure.contains("users and passwords are encrypted"), "{failure}");
    std::fs::remove_dir_all(old_backup).unwrap();
    wait_for_backup(&new, store);

    let mut open = write(&new, "a", "running").await;
    wait_for(store, "running");
    new.ok(&format!("{} --yes", restore_line(&new, store)));
    open.commit_transaction().await.unwrap();
    new.until("record consume orders --committed", |text| text.contains("running"));
}

#[test]
fn the_rest_is_restored_without_what_was_removed_meanwhile() {
    let home = TempDir::new().unwrap();
    let store = home.path();
    lose_cluster(store, &["topic create table -c cleanup.policy=compact"]);
    let new = cluster(store, "");
    let restore = format!("{} --yes --take-over", restore_line(&new, store));
    new.ok(&format!("{restore} --exclude orders"));
    new.ok("topic delete table --yes");
    new.until("user list", |text| text.contains("ann"));
    new.ok("user delete ann --yes");
    new.until("user list", |text| !text.contains("ann"));

    assert_eq!(new.json(&restore)["outcome"]["users"], 0);
    assert_eq!(new.ok("topic list -o name"), "orders\n");
    assert_eq!(records(&new), "0=first 1=second ");
}

#[test]
fn the_backup_of_a_half_filled_cluster_has_no_recovery_point() {
    let home = TempDir::new().unwrap();
    let store = home.path();
    let old_backup = lose_cluster(store, &[]);
    let new = cluster(store, "");
    let restore = restore_line(&new, store);
    new.ok(&format!("{restore} --yes --take-over"));
    wait_for_backup(&new, store);

    let journal = file(store, "restore.json");
    let text = std::fs::read_to_string(&journal).unwrap();
    std::fs::write(journal, text.replace(r#""filling":false"#, r#""filling":true"#)).unwrap();
    let outcome = new.json(&format!("{restore} --dry-run"))["outcome"].take();
    let advice = format!("--backup {}", old_backup.file_name().unwrap().display());
    assert!(outcome["recovery_point_ms"].is_null() && outcome.to_string().contains(&advice), "{outcome}");
}

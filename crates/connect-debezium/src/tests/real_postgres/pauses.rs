//! A task that the worker pauses, and its metrics.

use std::rc::Rc;

use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{Connector, Context, Paused, Source, SourceOffset};

use crate::offset::partition;
use crate::tests::server::{Database, ITEMS, operations, run};

/// Connected, the state of the snapshot, and the numbers of rows and changes.
fn metrics(context: &Context) -> [f64; 5] {
    [
        ("Connected", "streaming"),
        ("SnapshotRunning", "snapshot"),
        ("SnapshotCompleted", "snapshot"),
        ("TotalNumberOfEventsSeen", "snapshot"),
        ("TotalNumberOfEventsSeen", "streaming"),
    ]
    .map(|(name, phase)| {
        let labels = [("plugin", "postgres"), ("name", "shop"), ("context", phase)];
        context.metrics.value(&format!("debezium_metrics_{name}"), &labels).expect(name)
    })
}

#[test]
#[ignore = "needs PostgreSQL in KLAMM_TEST_POSTGRES"]
fn a_paused_task_releases_its_slot_and_continues_without_a_snapshot() {
    run(async {
        let (mut database, host) =
            (Database::create("released", ITEMS).await, Rc::new(MemoryHost::default()));
        let context = Context::new("cdc", host.clone());
        let mut task = database.open_in(&[("snapshot.mode", "always")], &context).await.expect("a task");
        assert!(matches!(task.source.paused().await, Ok(Paused::Stay)));
        assert_eq!(metrics(&context), [0.0, 1.0, 0.0, 0.0, 0.0]);
        assert_eq!(task.until_marker().await.len(), 61);
        database.step("DELETE FROM items WHERE id = 1").await;
        assert_eq!(operations(&task.until_marker().await), "dc");
        assert_eq!(metrics(&context), [1.0, 0.0, 1.0, 61.0, 2.0]);
        assert!(context.metrics.value("klamm_connect_postgres_slot_retained_bytes", &[]) >= Some(0.0));
        host.source_offsets
            .borrow_mut()
            .push(SourceOffset { partition: partition("shop"), offset: task.offset.clone() });
        task.commit().await;
        assert!(matches!(task.source.paused().await, Ok(Paused::Stay)));
        database.until_slots_are_free().await;
        assert_eq!(metrics(&context)[0], 0.0);
        database.step("UPDATE items SET n = 1 WHERE id = 2").await;
        assert_eq!(operations(&task.until_marker().await), "uc");
        task.source.close().await;
        database.drop_slots().await;
    });
}

//! Workers whose broker stops responding. The test pauses the process `KLAMM_TEST_BROKER_PID`, so it must run alone.

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

use super::harness::{eventually, in_local_set};
use super::plugins::journal;
use super::running::{Running, assert_one_at_a_time, group, wait_for_shares};

/// The broker goes on when this is dropped.
struct Pause(Pid);

impl Drop for Pause {
    fn drop(&mut self) {
        kill_process(self.0, Signal::CONT).unwrap();
    }
}

#[test]
#[ignore = "needs a broker in KLAMM_TEST_BOOTSTRAP and KLAMM_TEST_BROKER_PID"]
fn workers_without_a_coordinator_abandon_their_tasks_until_it_is_back() {
    let broker = Pid::from_raw(std::env::var("KLAMM_TEST_BROKER_PID").unwrap().parse().unwrap()).unwrap();
    let (name, file) = group("paused", &[("session.timeout.ms", "6000")]);
    let are_all = |step: &str| {
        (0..2).all(|task| journal(&name, &format!("task {task} ")).last().is_some_and(|last| last == step))
    };
    in_local_set(async {
        let (first, second) = (Running::start(&file).await, Running::start(&file).await);
        first
            .client
            .call(
                &format!("PUT /connectors/{name}/config"),
                json!({"connector.class": "Counter", "tasks.max": 2}),
                201,
            )
            .await;
        wait_for_shares(&name, &[&first, &second], 1).await;
        eventually("started", &|| are_all("opened")).await;
        kill_process(broker, Signal::STOP).unwrap();
        let pause = Pause(broker);
        eventually("stopped", &|| are_all("closed")).await;
        assert!(journal(&name, "stopped gracefully").is_empty());
        drop(pause);
        eventually("started again", &|| are_all("opened")).await;
        wait_for_shares(&name, &[&first, &second], 1).await;
        first.stop().await;
        second.stop().await;
        assert_one_at_a_time(&name, 2);
    });
}

//! InitProducerId without a transactional id, and the refusal of one.

use std::collections::BTreeSet;

use klamm_base::rng::Rng;
use klamm_sim::client::Pending;
use klamm_sim::{Client, SimNode};
use klamm_testing::random::seeds;
use klamm_wire::{ApiKey, InitProducerIdRequest, InitProducerIdResponse};

fn plain() -> InitProducerIdRequest {
    InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: 60_000,
        ..InitProducerIdRequest::default()
    }
}

fn init(
    sim: &mut SimNode,
    client: &mut Client,
    version: i16,
    request: &InitProducerIdRequest,
) -> (i16, i64, i16) {
    let response: InitProducerIdResponse = client.call(sim, ApiKey::InitProducerId, version, request);
    (response.error_code, response.producer_id, response.producer_epoch)
}

fn send(sim: &mut SimNode, client: &mut Client) -> Pending {
    client.send(sim, ApiKey::InitProducerId, 4, &plain())
}

/// The id, if it has been answered.
fn receive(sim: &mut SimNode, client: &Client, pending: Pending) -> Option<i64> {
    let response = client.receive::<InitProducerIdResponse>(sim, pending)?.expect("not closed");
    assert_eq!((response.error_code, response.producer_epoch), (0, 0));
    Some(response.producer_id)
}

#[test]
fn ids_count_up_and_each_start_begins_a_new_block() {
    let mut sim = SimNode::started(1, &[]);
    let mut client = Client::new(&sim);
    for id in 0..3 {
        assert_eq!(init(&mut sim, &mut client, 5, &plain()), (0, id, 0));
    }
    sim.stop();
    sim.start().expect("starts after a stop");
    let mut client = Client::new(&sim);
    assert_eq!(init(&mut sim, &mut client, 0, &plain()), (0, 1000, 0));
    sim.kill();
    sim.start().expect("starts after a kill");
    let mut client = Client::new(&sim);
    assert_eq!(init(&mut sim, &mut client, 0, &plain()), (0, 2000, 0));
}

#[test]
fn a_thousand_requests_share_a_block() {
    let mut sim = SimNode::started(1, &[]);
    let mut client = Client::new(&sim);
    let pending: Vec<Pending> = (0..1001).map(|_| send(&mut sim, &mut client)).collect();
    for pending in &pending {
        assert!(sim.is_waiting(pending.task), "the block is not committed");
    }
    sim.run();
    let ids: Vec<i64> =
        pending.into_iter().map(|pending| receive(&mut sim, &client, pending).expect("answered")).collect();
    assert!(ids.iter().copied().eq(0..1001), "{ids:?}");
    sim.stop();
    sim.start().expect("starts after a stop");
    let mut client = Client::new(&sim);
    assert_eq!(init(&mut sim, &mut client, 4, &plain()), (0, 2000, 0));
}

#[test]
fn no_id_is_returned_twice_after_power_cuts_randomized() {
    for seed in seeds(0..10) {
        let mut sim = SimNode::started(seed, &[]);
        let mut told = BTreeSet::new();
        for _ in 0..6 {
            let mut client = Client::new(&sim);
            let pending: Vec<Pending> = (0..5).map(|_| send(&mut sim, &mut client)).collect();
            // Sometimes the block is on the disk, sometimes it is not.
            if sim.rng.below(2) == 0 {
                sim.run();
            }
            for pending in pending {
                if let Some(id) = receive(&mut sim, &client, pending) {
                    assert!(told.insert(id), "seed {seed}: {id} again");
                }
            }
            sim.power_cut();
            sim.start().unwrap_or_else(|fault| panic!("seed {seed}: {fault}"));
        }
    }
}

#[test]
fn a_cancelled_request_delays_no_other_request() {
    let mut sim = SimNode::started(1, &[]);
    let mut client = Client::new(&sim);
    let first = send(&mut sim, &mut client);
    let second = send(&mut sim, &mut client);
    sim.give_up(first.task);
    sim.run();
    // The block that the cancelled request has allocated is not used.
    assert_eq!(receive(&mut sim, &client, second), Some(1000));
    assert_eq!(init(&mut sim, &mut client, 4, &plain()), (0, 1001, 0));
}

#[test]
fn what_is_asked_beside_null_does_not_count() {
    let mut sim = SimNode::started(1, &[]);
    let mut client = Client::new(&sim);
    let mut next = 0..;
    for transaction_timeout_ms in [0, -1, i32::MAX] {
        let request = InitProducerIdRequest { transaction_timeout_ms, ..plain() };
        assert_eq!(init(&mut sim, &mut client, 2, &request), (0, next.next().expect("endless"), 0));
    }
    for (producer_id, producer_epoch) in [(7, 3), (-2, 0), (i64::MAX, i16::MAX)] {
        let request = InitProducerIdRequest { producer_id, producer_epoch, ..plain() };
        assert_eq!(init(&mut sim, &mut client, 5, &request), (0, next.next().expect("endless"), 0));
    }
}

#[test]
fn transactional_ids_and_half_an_identity_are_refused_and_change_nothing() {
    const INVALID_REQUEST: i16 = 42;
    const INVALID_TRANSACTION_TIMEOUT: i16 = 50;
    const NOT_COORDINATOR: i16 = 16;
    let mut sim = SimNode::started(1, &[("transaction.max.timeout.ms", "5000")]);
    let mut client = Client::new(&sim);
    let of = |id: &str, transaction_timeout_ms| InitProducerIdRequest {
        transactional_id: Some(id.to_owned()),
        transaction_timeout_ms,
        ..InitProducerIdRequest::default()
    };
    for version in 0..=5 {
        for (request, error) in [
            (of("", 1), INVALID_REQUEST),
            (of("", 0), INVALID_REQUEST),
            (of("t", 0), INVALID_TRANSACTION_TIMEOUT),
            (of("t", -1), INVALID_TRANSACTION_TIMEOUT),
            (of("t", 5001), INVALID_TRANSACTION_TIMEOUT),
            (of("t", 5000), NOT_COORDINATOR),
            (of("t", 1), NOT_COORDINATOR),
        ] {
            assert_eq!(init(&mut sim, &mut client, version, &request), (error, -1, -1), "{request:?}");
        }
    }
    for version in 3..=5 {
        for (producer_id, producer_epoch) in [(5, -1), (-1, 5)] {
            let request = InitProducerIdRequest { producer_id, producer_epoch, ..plain() };
            assert_eq!(init(&mut sim, &mut client, version, &request), (INVALID_REQUEST, -1, -1));
        }
    }
    assert_eq!(init(&mut sim, &mut client, 5, &plain()), (0, 0, 0));
}

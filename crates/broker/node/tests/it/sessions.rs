//! Fetch sessions over the wire (KIP-227).

use klamm_sim::Script;
use klamm_sim::calls::create_topic;
use klamm_sim::requests::{batch, fetch, produce};
use klamm_sim::{Client, SimNode};
use klamm_wire::{ApiKey, FetchRequest, FetchResponse};

struct Session {
    script: Script,
    id: i32,
}

impl Session {
    fn open(partitions: &[(i32, i64)]) -> Session {
        let mut script = Script::with_topic("t", 3);
        let response =
            script.fetch(&FetchRequest { session_epoch: 0, max_wait_ms: 0, ..fetch("t", partitions) });
        assert_ne!(response.session_id, 0);
        Session { script, id: response.session_id }
    }

    /// Partitions in the response of the next fetch, or its error.
    fn fetch(&mut self, epoch: i32, partitions: &[(i32, i64)]) -> Result<Vec<i32>, i16> {
        let mut request = FetchRequest {
            session_id: self.id,
            session_epoch: epoch,
            max_wait_ms: 0,
            ..fetch("t", partitions)
        };
        if partitions.is_empty() {
            request.topics.clear();
        }
        let response: FetchResponse =
            self.script.client.call(&mut self.script.sim, ApiKey::Fetch, 12, &request);
        match response.error_code {
            0 => {
                Ok(response.responses.iter().flat_map(|t| &t.partitions).map(|p| p.partition_index).collect())
            }
            error => Err(error),
        }
    }
}

#[test]
fn only_what_has_changed_is_answered() {
    let mut session = Session::open(&[(0, 0), (1, 0), (2, 0)]);
    assert_eq!(session.fetch(1, &[]), Ok(vec![]));
    session.script.produce(&produce("t", &[(1, batch(&["a"]))]));
    assert_eq!(session.fetch(2, &[]), Ok(vec![1]));
    assert_eq!(session.fetch(3, &[(1, 1)]), Ok(vec![]));
}

#[test]
fn epochs_are_counted_and_unknown_ids_refused() {
    let mut session = Session::open(&[(0, 0)]);
    assert_eq!(session.fetch(2, &[]), Err(71));
    assert_eq!(session.fetch(1, &[]), Ok(vec![]));
    session.id ^= 1;
    assert_eq!(session.fetch(2, &[]), Err(70));
}

#[test]
fn a_waiting_fetch_of_a_session_completes() {
    let mut session = Session::open(&[(0, 0), (1, 0)]);
    let request =
        FetchRequest { session_id: session.id, session_epoch: 1, topics: vec![], ..fetch("t", &[]) };
    let script = &mut session.script;
    let waiting = script.client.send(&mut script.sim, ApiKey::Fetch, 12, &request);
    script.sim.run();
    script.produce(&produce("t", &[(1, batch(&["a"]))]));
    let response: FetchResponse =
        script.client.receive(&mut script.sim, waiting).expect("woken").expect("answered");
    assert_eq!(response.responses[0].partitions.len(), 1);
    assert_eq!(response.responses[0].partitions[0].partition_index, 1);
}

#[test]
fn a_false_replica_id_evicts_no_session() {
    let mut sim = SimNode::started(1, &[("max.incremental.fetch.session.cache.slots", "1")]);
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 1, &[]);
    let mut open = |replica_id| {
        let request = FetchRequest { replica_id, session_epoch: 0, max_wait_ms: 0, ..fetch("t", &[(0, 0)]) };
        client.call::<_, FetchResponse>(&mut sim, ApiKey::Fetch, 12, &request).session_id
    };
    assert_ne!(open(-1), 0);
    assert_eq!([open(5), open(1)], [0, 0], "neither a stranger nor this broker itself");
}

#[test]
fn a_large_session_only_serves_connections_that_have_sent_a_large_request() {
    let all: Vec<(i32, i64)> = (0..2_001).map(|partition| (partition, 0)).collect();
    let mut session = Session::open(&all);
    assert!(session.fetch(1, &[]).is_ok());
    // A small request, from which the server cannot tell how many partitions its session has.
    session.script.client = Client::new(&session.script.sim);
    assert_eq!(session.fetch(2, &[]), Err(70));
    let mut few = Session::open(&all[..2_000]);
    few.script.client = Client::new(&few.script.sim);
    assert!(few.fetch(1, &[]).is_ok());
    assert_eq!(few.fetch(2, &all[1_999..]), Err(70), "it has become one");
}

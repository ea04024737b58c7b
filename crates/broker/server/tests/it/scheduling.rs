//! Long requests, and requests of other nodes.

use std::sync::atomic::Ordering;
use std::time::Duration;

use klamm_server::scheduling::pool::Account;

use crate::harness::{
    BUSY, ECHO, LISTING, LONG, LONG_OF_NODE, OF_FOLLOWER, PANIC, PATIENCE, Server, WAITING, request, until,
};

const MIB: usize = 1024 * 1024;

#[test]
fn other_nodes_are_answered_while_clients_use_everything() {
    let server = Server::with_pools(8 * MIB, 8 * MIB, PATIENCE);
    let mut follower = server.connect();
    let fetch = request(OF_FOLLOWER | ECHO, 0, b"fetch");
    follower.send(&fetch);
    follower.expect_echo(&fetch);
    // The thread for long requests is blocked, and others wait for it.
    let busy = request(LONG | BUSY, 1, b"");
    let waiting = [request(LONG | ECHO, 0, b"long"), request(LISTING | ECHO, 0, b"listing")];
    let mut first = server.connect();
    first.send(&busy);
    server.stage.until_begun(2);
    let mut waiting = waiting.map(|frame| (server.connect(), frame));
    waiting.iter_mut().for_each(|(client, frame)| client.send(frame));
    // A request that is read but not yet given to the service would lose its connection when the memory is used up.
    until("the service has all requests", || server.stage.asked.load(Ordering::SeqCst) == 4);
    // The memory of requests and responses is used up.
    let mut client = server.connect();
    let requests = Account::of_requests(&server.pools);
    requests.change(0, 8 * MIB);
    let responses = server.pools.on_its_way(8 * MIB);
    let small = request(ECHO, 0, b"small");
    client.send(&small);
    client.expect_silence();

    let heartbeat = request(LONG_OF_NODE | ECHO, 0, b"heartbeat");
    for mut node in [server.connect_node(), follower] {
        for frame in [&fetch, &heartbeat, &fetch] {
            node.send(frame);
            node.expect_echo(frame);
        }
    }

    drop((requests, responses));
    client.expect_echo(&small);
    server.stage.open(1);
    first.expect_echo(&busy);
    for (client, frame) in &mut waiting {
        client.expect_echo(frame);
    }
}

#[test]
fn a_long_request_delays_only_its_own_connection() {
    let server = Server::start();
    let (mut slow, mut other) = (server.connect(), server.connect());
    let frames = [request(LONG | BUSY, 1, &[7; 100_000]), request(ECHO, 0, b"behind it")];
    slow.send(&frames.concat());
    server.stage.until_begun(1);
    let frame = request(ECHO, 0, b"at once");
    for _ in 0..100 {
        other.send(&frame);
        other.expect_echo(&frame);
    }
    assert_eq!(server.stage.begun(), 101, "the request behind it has not begun");
    server.stage.open(1);
    slow.expect_echo(&frames[0]);
    slow.expect_echo(&frames[1]);
}

#[test]
fn listings_delay_only_listings() {
    let server = Server::start();
    let mut listings = [1, 2, 3].map(|gate| (server.connect(), request(LISTING | BUSY, gate, b"everything")));
    let (mut other, echo) = (server.connect(), request(LONG | ECHO, 0, b"one thing"));
    let mut pinging = server.connect();
    for (gate, (client, frame)) in (1..).zip(&mut listings) {
        client.send(frame);
        if gate == 1 {
            server.stage.until_begun(1);
        }
    }
    other.send(&echo);
    // The only network thread has read all requests when it has answered later ones.
    let ping = request(ECHO, 0, b"ping");
    for _ in 0..3 {
        pinging.send(&ping);
        pinging.expect_echo(&ping);
    }
    // The first listing blocks the thread. After it, the other request comes before the two listings that are older.
    server.stage.open(1);
    other.expect_echo(&echo);
    [2, 3].into_iter().for_each(|gate| server.stage.open(gate));
    for (client, frame) in &mut listings {
        client.expect_echo(frame);
    }
}

#[test]
fn long_requests_that_wait_let_others_run() {
    let server = Server::start();
    let (mut first, mut second) = (server.connect(), server.connect());
    let (waiting, echo) = (request(LONG | WAITING, 1, b"first"), request(LONG | ECHO, 0, b"second"));
    first.send(&waiting);
    server.stage.until_begun(1);
    second.send(&echo);
    second.expect_echo(&echo);
    server.stage.open(1);
    first.expect_echo(&waiting);
    until("the last step is counted", || server.stage.looks.load(Ordering::SeqCst) >= 3);
    assert_eq!(
        server.stage.looks.load(Ordering::SeqCst),
        3,
        "after two steps of the first, one of the second"
    );
}

#[test]
fn a_long_request_that_panics_closes_its_connection() {
    let server = Server::start();
    let (mut one, mut other) = (server.connect(), server.connect());
    let waiting = request(LONG | WAITING, 1, b"not concerned");
    other.send(&waiting);
    server.stage.until_begun(1);
    one.send(&request(LONG | PANIC, 0, b""));
    one.expect_close();
    server.stage.open(1);
    other.expect_echo(&waiting);
}

#[test]
fn a_long_request_is_dropped_with_its_connection() {
    let server = Server::start();
    let (mut stays, mut goes) = (server.connect(), server.connect());
    goes.send(&request(LONG | WAITING, 1, b"for ever"));
    server.stage.until_begun(1);
    // The thread is blocked, so it cannot drop the request.
    let busy = request(LONG | BUSY, 2, b"");
    stays.send(&busy);
    server.stage.until_begun(2);
    drop(goes);
    until("the request is dropped", || server.stage.ended.load(Ordering::SeqCst) == 1);
    server.stage.open(2);
    stays.expect_echo(&busy);
}

#[test]
fn a_stop_waits_only_briefly_for_long_requests() {
    // A busy machine can open the gate too late, or delay the stop.
    until("the response arrives during a short stop", || {
        let server = Server::start();
        let (mut owed, mut waiting) = (server.connect(), server.connect());
        waiting.send(&request(LONG | WAITING, 1, b"for ever"));
        server.stage.until_begun(1);
        let frame = request(LONG | BUSY, 2, b"owed");
        owed.send(&frame);
        server.stage.until_begun(2);
        let stage = server.stage.clone();
        let opening = std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(50));
            stage.open(2);
        });
        let took = server.stop();
        let is_answered = owed.try_answer().as_deref() == Some(&frame[4..]);
        owed.expect_close();
        waiting.expect_close();
        opening.join().expect("opened");
        is_answered && took < Duration::from_secs(1)
    });
}
